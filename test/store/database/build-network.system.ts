/** What a RUN line of a Dockerfile can reach. Needs slirp4netns. */

import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { explainOfflineBuild } from "../../../src/cluster/container/build-network.js";
import { buildOnMachine } from "../../../src/cluster/container/container-build.js";
import { readDockerfile } from "../../../src/cluster/container/dockerfile.js";
import { freshDir } from "../../cli/kvtest.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";

/** What a step gets from a server of this machine that listens on all addresses. */
async function fetchInBuild(host: string): Promise<string> {
  const server = createServer((_, response) => response.end("reached"));
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, "0.0.0.0", resolve));
  const url = `http://${host}:${(server.address() as AddressInfo).port}`;
  const script = `fetch('${url}').then((reply) => reply.text(), () => 'refused').then(console.log)`;
  const build = { context: freshDir() };
  writeFileSync(
    join(build.context, "Dockerfile"),
    `FROM node\nCOPY Dockerfile /\nRUN node -e "${script}" > /result\n`,
  );
  const { layer } = await buildOnMachine(build, readDockerfile(build), () => undefined);
  return readFileSync(join(layer, "result"), "utf8").trim();
}

// The second address is the one under which slirp4netns offers the loopback by default.
test.runIf(HAS_NAMESPACES).each(["127.0.0.1", "198.51.100.2"])(
  "a RUN line cannot reach this machine at %s",
  async (host) => {
    expect(await fetchInBuild(host)).toBe("refused");
  },
);

const outer = Object.values(networkInterfaces())
  .flat()
  .find((one) => one?.family === "IPv4" && !one.internal)?.address;

test.runIf(HAS_NAMESPACES && outer !== undefined && explainOfflineBuild() === null)(
  "a RUN line can download from an address other than the loopback",
  async () => expect(await fetchInBuild(outer!)).toBe("reached"),
);

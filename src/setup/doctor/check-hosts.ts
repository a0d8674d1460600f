/** Tests whether nodes can run on remote hosts, by doing what a run does. Leaves nothing there. */

import { errorMessage } from "../../../checker/base/text.js";
import { OWN_PORT_BASE } from "../../cluster/network.js";
import { describeClock } from "../../cluster/open-hosts.js";
import { connectHosts, findOwnAddress, type RemoteHost } from "../../cluster/remote-host.js";
import { requireHostNames } from "../../config/placement.js";
import type { EnvironmentCheck } from "./check-environment.js";

export async function checkHosts(
  names: string,
  via: string | undefined,
): Promise<readonly EnvironmentCheck[]> {
  const hosts = requireHostNames(names, via);
  return (await Promise.all(hosts.map((name) => checkHost(name, via)))).flat();
}

async function checkHost(
  name: string,
  via: string | undefined,
): Promise<readonly EnvironmentCheck[]> {
  let host: RemoteHost | undefined;
  const connection = await attempt(name, "needed", "no node on this host", async () => {
    [host] = await connectHosts([name], via);
    return `Node.js ${host?.version}, ${describeClock(host!)}`;
  });
  if (host === undefined) return [connection];

  const { agent, address } = host;
  try {
    return [
      connection,
      await attempt(`${name} address`, "needed", "no client can reach the node", async () => {
        return `${address}, which sees this machine as ${await findOwnAddress(host!, OWN_PORT_BASE)}`;
      }),
      await attempt(`${name} firewall`, "useful", "no partitions and no packet loss", async () => {
        await agent.nft(["list", "tables"], null);
        return "nft works";
      }),
      await attempt(`${name} netem`, "useful", "no delays", async () => {
        const why = await agent.explainNoNetem();
        if (why !== null) throw new Error(why);
        return "delays packets";
      }),
    ];
  } finally {
    await host.close();
  }
}

/** Runs `test` and reports it as a check. `test` resolves with what it found, or throws. */
async function attempt(
  name: string,
  kind: EnvironmentCheck["kind"],
  impact: string,
  test: () => Promise<string>,
): Promise<EnvironmentCheck> {
  try {
    return { name, kind, status: "ok", detail: await test(), impact: null, install: null };
  } catch (error) {
    const [cause] = error instanceof AggregateError ? error.errors : [error];
    const detail = errorMessage(cause).replace(/^\S+: /, "");
    return { name, kind, status: "broken", detail, impact, install: null };
  }
}

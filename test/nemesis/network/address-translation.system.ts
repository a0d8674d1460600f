import { spawn } from "node:child_process";
import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { AddressTranslation } from "../../../nemesis/network/address-translation.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";

const LISTEN = `
const { createServer } = require("node:net");
const listen = (port) => new Promise((resolve) => createServer().listen(port, resolve));
Promise.all(process.argv.slice(1).map(Number).map(listen)).then(() => console.log("listening"));`;

/** Starts a process that listens on these ports, in a network namespace of its own. */
async function startNode(number: number, ports: readonly number[]) {
  const program = [process.execPath, "-e", LISTEN, ...ports.map(String)];
  const child = spawn("unshare", ["--map-root-user", "--net", ...program]);
  onTestFinished(() => void child.kill());
  await once(child.stdout, "data");
  return {
    name: `n${number}`,
    pid: child.pid!,
    host: `10.0.0.${number}`,
    alias: `10.0.1.${number}`,
  };
}

test.runIf(HAS_NAMESPACES)(
  "a node is led to a further port of another only when that one has its rule for it",
  async () => {
    const nodes = await Promise.all([startNode(1, [7001, 4321]), startNode(2, [7002, 4322])]);
    const accepted = new Set<string>();
    /** For each port: whether its owner was ready when the first rule began to lead there. */
    const wasReady: { [port: string]: boolean } = {};
    const translation = new AddressTranslation({
      nodes,
      clientsHost: "198.18.0.254",
      isPrivate: false,
      ports: [7001, 7002],
      links: null,
      async nft(_, rules) {
        for (const [, port] of rules.matchAll(/dport (432\d) dnat/g)) {
          wasReady[port!] ??= accepted.has(port!);
        }
        await nextTurn();
        for (const [, port] of rules.matchAll(/dport (432\d) snat/g)) accepted.add(port!);
      },
    });
    onTestFinished(() => translation.close());

    await translation.open();
    for (const { name } of nodes) translation.watchListeners(name);
    await expect.poll(() => Object.keys(wasReady)).toHaveLength(2);
    expect(wasReady).toEqual({ 4321: true, 4322: true });
  },
);

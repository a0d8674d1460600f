import { afterEach, expect, test } from "vitest";
import { openLinks } from "../../../nemesis/network/links.js";
import type { Links } from "../../../nemesis/network/relay.js";
import { CLIENTS } from "../../../nemesis/system.js";
import { dial, HOST, startServer, waitUntil } from "./peers.js";
import { closeAll, resources } from "./relay-fixture.js";

afterEach(closeAll);

/** Opens links in a worker between n1 and n2, which echoes. */
async function openLinksToEcho(): Promise<Links> {
  const server = await startServer({ echo: true });
  resources.push(server);
  const links = await openLinks({ host: HOST, nodes: ["n1", "n2"] });
  resources.push(links);
  await links.setUpstream("n2", { host: server.host, port: server.port });
  return links;
}

test("links in a worker cut, hold, heal, delay and count like the relay itself", async () => {
  const links = await openLinksToEcho();
  const near = await dial(links.address(CLIENTS, "n2"));
  resources.push({ close: () => void near.socket.destroy() });
  near.send("1");
  await near.waitFor("1");
  await links.cut(CLIENTS, "n2");
  near.send("2");
  const held = async (): Promise<number> =>
    (await links.counters()).find(({ from, to }) => from === CLIENTS && to === "n2")?.heldBytes ??
    -1;
  await waitUntil("the byte is held", async () => (await held()) === 1);
  expect(near.received.toString()).toBe("1");
  await links.heal(CLIENTS, "n2");
  await near.waitFor("12");
  await links.delay("n2", CLIENTS, { latencyMs: 50, jitterMs: 0 });
  const start = performance.now();
  near.send("3");
  await near.waitFor("123");
  expect(performance.now() - start).toBeGreaterThanOrEqual(50);
});

test("five nodes have a link for every direction between them and with the clients, each on its own port", async () => {
  const nodes = ["n1", "n2", "n3", "n4", "n5"];
  const links = await openLinks({ host: HOST, nodes });
  resources.push(links);
  const ports = [...nodes, CLIENTS].flatMap((from) =>
    nodes.filter((to) => to !== from).map((to) => links.address(from, to).port),
  );
  expect(new Set(ports).size).toBe(25);
  expect(await links.counters()).toHaveLength(30);
});

test("invalid names and closed links are reported across threads", async () => {
  const links = await openLinks({ host: HOST, nodes: ["n1", "n2"] });
  resources.push(links);
  await expect(links.cut("n1", "n9")).rejects.toThrow('no link from "n1" to "n9"');
  expect(() => links.address("n9", "n1")).toThrow("no link");
  const address = links.address("n1", "n2");
  await links.close();
  await links.close();
  await expect(links.heal("n1", "n2")).rejects.toThrow("the links are closed");
  await expect(dial(address)).rejects.toThrow("ECONNREFUSED");
  await expect(openLinks({ host: HOST, nodes: ["a", "a"] })).rejects.toThrow("invalid node names");
});

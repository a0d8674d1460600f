/** What the reply of an action means. Its requests go to a server of the test, and no cluster runs. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createActions } from "../../../src/store/database/actions.js";
import { freshDir } from "../../cli/kvtest.js";

const REPLIES: { readonly [path: string]: string } = {
  "/compact": "ok",
  "/defragment": '{"success":false}',
};
const server = createServer(({ url }, response) => {
  const reply = REPLIES[url!];
  response.writeHead(reply === undefined ? 404 : 200).end(reply ?? "no such action");
});
beforeAll(() => new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve)));
afterAll(() => void server.close());

function run(compact: string | { readonly path: string }): Promise<string | null> {
  const { port } = server.address() as AddressInfo;
  const node = { name: "n1", index: 0, host: "127.0.0.1", port, dataDir: freshDir(), peers: [] };
  const definition = { name: "store", start: { command: "node" }, actions: { compact } };
  const { actions } = createActions(definition, () => [node], {
    cwd: node.dataDir,
    findTls: () => undefined,
  });
  return actions!["compact"]!.run("n1");
}

test.each([
  [{ path: "/compcat" }, "/compcat"],
  [{ path: "/defragment" }, '{"success":false}'],
  ["echo ERR unknown command", "exit code 0, but it has printed an error: ERR unknown command"],
])("the action %j fails with its reply", async (compact, reply) => {
  await expect(run(compact)).rejects.toThrow(reply);
});

test.each([
  [{ path: "/compact" }, "ok"],
  ["echo no such path", "no such path"],
])("the action %j succeeds, and returns its reply", async (compact, reply) => {
  expect(await run(compact)).toContain(reply);
});

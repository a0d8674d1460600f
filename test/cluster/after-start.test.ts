import { expect, test } from "vitest";
import { runAfterStart } from "../../src/store/database/after-start.js";
import { serve } from "../store/database/http-store.js";

test("afterStart can tell the first start from a restart", async () => {
  const paths: string[] = [];
  const { name, host, port } = await serve(({ path }) => {
    paths.push(path);
    return [200];
  });
  const definition = { name: "store", afterStart: { path: "/join?again={isRestart}" } };
  const node = { name, host, port, index: 0, dataDir: "", peers: [] };
  const options = {
    cwd: ".",
    signal: new AbortController().signal,
    withinMs: 60_000,
    findTls: () => undefined,
    onLate: expect.unreachable,
  };

  await runAfterStart(definition, node, options);
  await runAfterStart(definition, { ...node, isRestart: true }, options);
  expect(paths).toEqual(["/join?again=false", "/join?again=true"]);
});

/** Which replies acknowledge a write, once those of a store have been learnt. */

import { expect, test } from "vitest";
import { ExcusedReply } from "../../../src/store/database/excused-reply.js";
import { ReplyForms } from "../../../src/store/database/reply-forms.js";
import type { HttpRequest } from "../../../src/store/database/templates/http.js";
import { findTemplates } from "../../../src/store/database/templates/protocols.js";
import { createTemplateClient } from "../../../src/store/database/templates/template-client.js";
import { type Reply, serveInMemory } from "./http-store.js";

const options = { signal: new AbortController().signal };

/** Writes twice, before and after the trials have begun. Returns "ok", or the excuse of the second reply. */
async function writeAfter(learnt: Reply, later: Reply, rules: Partial<HttpRequest> = {}) {
  const replies = [learnt, later];
  const forms = new ReplyForms();
  const http = { read: { path: "/{key}" }, write: { path: "/{key}", ...rules } };
  const at = serveInMemory(() => replies.shift()!, "n1");
  const client = createTemplateClient(findTemplates({ http })!, at, { forms });

  await client.write("first", "apple", options);
  forms.isLearningWrites = false;
  return client.write("second", "pear", options).then(
    () => "ok",
    (error: unknown) =>
      error instanceof ExcusedReply ? `${error.excuse}: ${error.message}` : error,
  );
}

test.each<[Reply, Reply]>([
  [[204], [204]],
  [[202], [202]],
  // That word is a part of the first key.
  [
    [200, "fir"],
    [200, "fir"],
  ],
  [
    [200, { version: 1, key: "first", value: "apple" }],
    [200, { version: 92, key: "second", value: "pear" }],
  ],
  [
    [200, { id: "4f2a", errors: [] }],
    [200, { id: "be71", errors: [] }],
  ],
  [
    [200, "stored apple at 1"],
    [200, "stored pear at 27"],
  ],
])("after %j, the reply %j acknowledges a write", async (learnt, later) => {
  expect(await writeAfter(learnt, later)).toBe("ok");
});

test.each<[Reply, Reply, string]>([
  [[201], [202], "HTTP 202"],
  [
    [200, { version: 1, warnings: [] }],
    [200, { version: 2, warnings: ["n2 is away"] }],
    "n2 is away",
  ],
  [[200, { state: "stored" }], [200, { state: "queued" }], "queued"],
  [[200, { durable: true }], [200, { durable: false }], "durable"],
  [[200, "stored"], [200, "pending"], "pending"],
])(
  "after %j, the reply %j leaves a write unknown, and is quoted",
  async (learnt, later, quoted) => {
    expect(await writeAfter(learnt, later)).toMatch(
      new RegExp(`^unknown-reply: .*${quoted}.*http.write.ok`),
    );
  },
);

test("a form that the definition lists needs no learning", async () => {
  expect(await writeAfter([201], [202], { ok: [201, 202] })).toBe("ok");
});

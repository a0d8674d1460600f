import { expect, test } from "vitest";
import { parseExactJson } from "../../../checker/base/numbers.js";
import { parseLine } from "../../../src/store/maelstrom/message.js";

test("a parsed message has the text of its line, without the message id", () => {
  const text = '{"src": "n1", "dest": "n2", "body": {"type": "x", "msg_id": 0}}';
  const body = { type: "x", msg_id: 0 };
  expect(parseLine(text)).toEqual({ ok: true, message: { src: "n1", dest: "n2", body, text } });
  expect(parseLine('{"id":3,"src":"n1","dest":"n2","body":{"type":"x"}}')).toMatchObject({
    message: { text: '{"src":"n1","dest":"n2","body":{"type":"x"}}' },
  });
});

test.each([
  "starting",
  "[1]",
  '{"dest":"n1","body":{}}',
  '{"src":null,"dest":"n1","body":{}}',
  '{"src":"n1","dest":"n2","body":"hello"}',
])("%s is rejected with a reason", (line) => {
  const parsed = parseLine(line);
  expect((parsed.ok ? "" : parsed.problem).replace(/Unexpected token.*/, "…")).toMatchSnapshot();
});

test("64-bit integers become strings instead of being rounded, and other values do not change", () => {
  expect(parseExactJson('{"id":1152921504606846977}')).toEqual({ id: "1152921504606846977" });
  expect(
    parseExactJson(
      '["1152921504606846977 \\" 1152921504606846977", 0.1234567890123456, 9007199254740991]',
    ),
  ).toEqual(['1152921504606846977 " 1152921504606846977', 0.1234567890123456, 9007199254740991]);
  expect(parseExactJson('{"sum":1e20,"small":1e2,"part":1.5e-3}')).toEqual({
    sum: "100000000000000000000",
    small: 100,
    part: 0.0015,
  });
});

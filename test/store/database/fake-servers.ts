/**
 * Just enough of each database's protocol to log in and acknowledge an operation. Bytes are strings
 * in latin1. Clients wait for each reply, so a chunk is a request.
 */

import { BSON } from "mongodb";

/** Returns the reply to a request. A new connection is the request "". */
export type FakeServer = (request: string) => string;

const int32 = (value: number): string =>
  Buffer.from(Int32Array.of(value).buffer).toString("latin1");
const int32BE = (value: number): string => int32(value).split("").toReversed().join("");
const zeros = (count: number): string => "\0".repeat(count);

export const httpReply = (status: number, body = "{}"): string =>
  `HTTP/1.1 ${status} -\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
export const http: FakeServer = (request) =>
  request.includes("HTTP/1.1") ? httpReply(200, '{"succeeded":true,"header":{}}') : "";

const REDIS_REPLIES = { GET: "$-1", GETEX: "$-1", EVAL: ":1", WAIT: ":1", EXEC: "*1\r\n+OK" };
export const redis: FakeServer = (request) =>
  [...request.matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g)]
    .map(
      ([, command]) =>
        `${Object.entries(REDIS_REPLIES).find(([name]) => name === command)?.[1] ?? "+OK"}\r\n`,
    )
    .join("");

const postgresMessage = (type: string, body: string): string =>
  type + int32BE(4 + body.length) + body;
const READY = postgresMessage("Z", "I");
export const postgresError = (code: string): string =>
  postgresMessage("E", `SERROR\0C${code}\0Mno\0\0`) + READY;
export const postgres: FakeServer = (request) => {
  if (request === "" || request.startsWith("X")) return "";
  return (
    (request.startsWith("\0")
      ? postgresMessage("R", zeros(4))
      : postgresMessage("C", "UPDATE 1\0")) + READY
  );
};

const mysqlPacket = (sequence: number, body: string): string =>
  int32(body.length + (sequence << 24)) + body;
export const mysqlError = (code: number): string =>
  mysqlPacket(1, `\xff${int32(code).slice(0, 2)}#HY000no`);
export const mysql: FakeServer = (request) =>
  request === ""
    ? mysqlPacket(0, `\n8.0.0\0${zeros(4)}12345678\0\x00\x82\x21${zeros(15)}123456789012\0`)
    : mysqlPacket(request.charCodeAt(3) + 1, `\0\x01\0\x02${zeros(3)}`);

/** A reply in the format of the request: OP_REPLY to the first one, OP_MSG to the others. */
export const mongoReply = (document: object) => (request: string) => {
  const head =
    request.slice(12, 16) === int32(2004)
      ? int32(1) + zeros(16) + int32(1)
      : int32(2013) + zeros(5);
  const body = head + Buffer.from(BSON.serialize(document)).toString("latin1");
  return int32(12 + body.length) + zeros(4) + request.slice(4, 8) + body;
};
const MONGO_MEMBER = {
  ok: 1,
  setName: "kvtest",
  minWireVersion: 0,
  maxWireVersion: 21,
  logicalSessionTimeoutMinutes: 30,
};
export const mongodb: FakeServer = (request) =>
  request &&
  mongoReply({ ...MONGO_MEMBER, ismaster: true, isWritablePrimary: true, n: 1, nModified: 1 })(
    request,
  );

/** The client has one subscription, for all replies. */
export const natsReply = (reply: object) => (request: string) => {
  const [inbox, body] = [/PUB \S+ (\S+)/.exec(request)?.[1], JSON.stringify(reply)];
  return inbox === undefined ? "" : `MSG ${inbox} 1 ${body.length}\r\n${body}\r\n`;
};
export const nats: FakeServer = (request) => {
  if (request === "") return 'INFO {"version":"2.10.0","headers":true,"max_payload":1000000}\r\n';
  const message = {
    subject: "$KV.kvtest.k",
    seq: 1,
    data: btoa("1"),
    time: "2020-01-01T00:00:00Z",
  };
  return request.includes("PING")
    ? "PONG\r\n"
    : natsReply({ stream: "KV_kvtest", seq: 1, message })(request);
};

const amqpMethod = (type: number, method: number): string => int32BE((type << 16) + method);
/** Methods of the class 10 belong to the connection, the others to the only channel. */
const amqpFrame = (type: number, method: number, fields = ""): string =>
  `\x01\0${type === 10 ? "\0" : "\x01"}${int32BE(4 + fields.length)}${amqpMethod(type, method)}${fields}\xce`;
const FIRST_MESSAGE = `${zeros(7)}\x01\0`;
export const amqpNack = amqpFrame(60, 120, FIRST_MESSAGE);
/** Returns a message with NO_ROUTE, as a method, a header and a body, and then confirms it. */
export const amqpReturn = (body: string): string =>
  amqpFrame(60, 50, `\x01\x38${zeros(3)}`) +
  `\x02\0\x01${int32BE(14)}${amqpMethod(60, 0)}${zeros(4)}${int32BE(body.length)}${zeros(2)}\xce` +
  `\x03\0\x01${int32BE(body.length)}${body}\xce` +
  amqpFrame(60, 80, FIRST_MESSAGE);
const AMQP_REPLIES = [
  ["AMQP\0", amqpFrame(10, 10, `\0\x09${zeros(4)}${int32BE(5)}PLAIN${int32BE(5)}en_US`)],
  [amqpMethod(10, 11), amqpFrame(10, 30, zeros(8))],
  [amqpMethod(10, 40), amqpFrame(10, 41, "\0")],
  [amqpMethod(20, 10), amqpFrame(20, 11, zeros(4))],
  [amqpMethod(85, 10), amqpFrame(85, 11)],
  [amqpMethod(50, 10), amqpFrame(50, 11, zeros(9))],
  ["marker", amqpFrame(60, 80, FIRST_MESSAGE)],
] as const;
export const rabbitmq: FakeServer = (request) =>
  AMQP_REPLIES.find(([part]) => request.includes(part))?.[1] ?? "";

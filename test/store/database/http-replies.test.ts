/** The forms of replies that HTTP allows, byte for byte. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { openHttp } from "../../../src/store/database/templates/http-connection.js";

const limits = { bytesMax: 2 ** 20, signal: new AbortController().signal };

/** Sends a request to a server that answers with these bytes. Returns the reply, and what the server got. */
async function ask(bytes: string | Buffer, headers = {}) {
  let request = "";
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (chunk) => {
      request += chunk.toString();
      if (/value(\r\n0\r\n\r\n)?$/.test(request)) socket.write(bytes);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const connection = openHttp(address, () => connect(address));
  onTestFinished(() => {
    connection.close();
    server.close();
  });
  const reply = await connection.send({ method: "PUT", path: "/", headers, body: "value" }, limits);
  return { ...reply, request };
}

const FIVE = "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n5";

const encodeAs = (coding: string, body: Buffer): Buffer => {
  const head = `HTTP/1.1 200 OK\r\nContent-Encoding: ${coding}\r\nContent-Length: ${body.length}`;
  return Buffer.concat([Buffer.from(`${head}\r\n\r\n`), body]);
};

test.each([
  ["a 204 with a length", "HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\n", 204, ""],
  ["a 304 with a length", "HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n", 304, ""],
  ["a 204 with stray bytes", "HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\n{}", 204, ""],
  ["a reply after a 100", `HTTP/1.1 100 Continue\r\n\r\n${FIVE}`, 200, "5"],
  ["a reply after a 103", `HTTP/1.1 103 Early Hints\r\n\r\n${FIVE}`, 200, "5"],
])("%s is complete", async (_, bytes, status, text) => {
  expect(await ask(bytes)).toMatchObject({ status, text, mayBeCut: undefined });
});

test.each([
  ["gzip", gzipSync("5")],
  ["GZIP", gzipSync("5")],
  ["deflate", deflateSync("5")],
  ["deflate", deflateRawSync("5")],
  ["br", brotliCompressSync("5")],
  ["zstd", Buffer.from("28b52ffd200109000035", "hex")],
  ["gzip, br", brotliCompressSync(gzipSync("5"))],
  ["identity", Buffer.from("5")],
  ["utf-8", Buffer.from("5")],
])("a reply with the coding %s has its plain text", async (coding, body) => {
  expect((await ask(encodeAs(coding, body))).text).toBe("5");
});

test.each([
  ["is cut short", encodeAs("gzip", gzipSync("5").subarray(0, -4)), "Content-Encoding gzip"],
  ["has an unknown coding", encodeAs("lz4", Buffer.of(0xff)), "Content-Encoding lz4"],
  ["unpacks to too much", encodeAs("gzip", gzipSync(Buffer.alloc(2 ** 21))), "larger than 1 MiB"],
  ["has two lengths", FIVE.replace("OK", "OK\r\nContent-Length: 2"), "Content-Length"],
])("a reply that %s is an error that says so, and no value", async (_, bytes, message) => {
  await expect(ask(bytes)).rejects.toThrow(message);
});

test.each([
  [{ expect: "100-continue" }, ["content-length: 5"]],
  [{ "keep-alive": "timeout=5" }, ["content-length: 5"]],
  [{ "content-length": "3" }, ["content-length: 5"]],
  [{ "content-length": "3", "transfer-encoding": "chunked" }, ["transfer-encoding: chunked"]],
])("a request with %j is sent with %j", async (headers, framing) => {
  const { request } = await ask(FIVE, headers);
  expect(request.match(/^(content-length|transfer-encoding).*/gim)).toEqual(framing);
});

test("a header that comes twice is one text", async () => {
  const { headers } = await ask(FIVE.replace("OK", "OK\r\nClock: a\r\nClock: b"));
  expect(headers?.["clock"]).toBe("a, b");
});

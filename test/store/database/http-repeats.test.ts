/** A request that the HTTP client sent twice could take effect twice, and make a store look wrong. */

import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { DefiniteError } from "../../../src/store/database/definition.js";
import { createHttpClient } from "./http-store.js";

const options = { signal: new AbortController().signal };

test.each(["PUT", "POST", "GET"])(
  "a %s whose kept connection closes before the reply is not sent again",
  async (method) => {
    const seen: string[] = [];
    const server = createServer(({ url = "", socket }, response) => {
      seen.push(url);
      if (url === "/lost") socket.destroy();
      else response.end();
    });
    onTestFinished(() => {
      server.close().closeAllConnections();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");

    const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
    const client = createHttpClient(
      {
        read: { path: "/{key}" },
        write: { method, path: "/{key}", headers: { value: "{value}" } },
      },
      { name: "n1", ...address, connect: () => connect(address) },
    );

    await client.write("before", 1, options);
    const error: unknown = await client.write("lost", 2, options).catch((thrown) => thrown);
    await client.write("after", 3, options);

    expect(error).toBeInstanceOf(Error);
    expect(error).not.toBeInstanceOf(DefiniteError);
    expect(seen).toEqual(["/before", "/lost", "/after"]);
  },
);

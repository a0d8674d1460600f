/** Makes certificates for each run of the tests, so that the repository holds no private key. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generate } from "selfsigned";
import { freshDir } from "../../cli/kvtest.js";

type Options = Parameters<typeof generate>[1];

/**
 * Returns a folder with NAME.pem and NAME.key for two authorities, `ca` and `stranger`, and for the
 * certificates below.
 */
export async function createCertificates(): Promise<string> {
  const dir = freshDir();
  const create = async (name: string, subject: string, options: Options) => {
    const { cert, private: key } = await generate([{ name: "commonName", value: subject }], {
      keyType: "ec",
      algorithm: "sha256",
      ...options,
    });
    writeFileSync(join(dir, `${name}.pem`), `${cert}\n`);
    writeFileSync(join(dir, `${name}.key`), key);
    return { cert, key };
  };

  const authority: Options = { extensions: [{ name: "basicConstraints", cA: true }] };
  const ca = await create("ca", "ca", authority);
  const stranger = await create("stranger", "stranger", authority);
  const past = { notBeforeDate: new Date("2001-01-01"), notAfterDate: new Date("2002-01-01") };

  await create("client", "client", { ca });
  await create("localhost", "localhost", { ca });
  await create("other-host", "db.example", { ca });
  await create("expired", "localhost", { ca, ...past });
  await create("other-authority", "localhost", { ca: stranger });
  await create("self-signed", "localhost", {});
  return dir;
}

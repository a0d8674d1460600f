/** Makes certificates with openssl, so that the repository holds no private key. */

import { execFileSync } from "node:child_process";
import { freshDir } from "../cli/kvtest.js";

/**
 * Returns a folder with NAME.pem and NAME.key for `ca`, for `localhost` and `client`, which it has
 * signed, and for `stranger`, which it has not.
 */
export function createCertificates(): string {
  const cwd = freshDir();
  const create = (name: string, more = ""): void => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    const line = `req -x509 -subj /CN=${name} -out ${name}.pem ${key} ${more}`;
    execFileSync("openssl", line.trim().split(" "), { cwd, stdio: "pipe" });
  };
  for (const name of ["ca", "stranger"]) create(name);
  for (const name of ["localhost", "client"]) create(name, "-CA ca.pem -CAkey ca.key");
  return cwd;
}

/**
 * Runs before the tests of the packed package. They need its declarations and the linters, which
 * `npm ci` leaves out.
 */

import { execa } from "execa";

export default async function preparePackage() {
  await Promise.all(["build:types", "install:linters"].map((name) => execa("npm", ["run", name])));
}

/** Which cores a search may use, and how much of them is free. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { listAllowedCores, watchFreeCores } from "../../../src/search/pool/processors.js";
import { freshDir } from "../../cli/kvtest.js";

test.each([
  ["0", [0]],
  ["0-2,5,8-9", [0, 1, 2, 5, 8, 9]],
])("a process that is kept to the cores %s counts only those", (list, cores) => {
  expect(listAllowedCores(`Name:\tnode\nCpus_allowed_list:\t${list}\n`)).toEqual(cores);
});

test("a container that has used up its quota has nothing free, however idle the machine is", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "cpu.max"), "50000 100000\n");
  writeFileSync(join(dir, "cpu.stat"), "usage_usec 0\n");
  const measure = watchFreeCores(dir);

  await sleep(20);
  writeFileSync(join(dir, "cpu.stat"), "usage_usec 1000000000\n");
  expect(measure()).toBe(0);
  await sleep(20);
  expect(measure()).toBeLessThanOrEqual(0.5);
});

/** Needs root and loop devices, which containers often lack. */

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openDataDisk } from "../../nemesis/host/data-disk.js";
import { freshDir } from "../cli/kvtest.js";

test("a power failure loses exactly the data that was not synced", async () => {
  const path = join(freshDir(), "data");
  const disk = await openDataDisk(path);
  try {
    writeFileSync(join(path, "log"), "synced");
    await disk.sync();
    appendFileSync(join(path, "log"), ", not synced");
    writeFileSync(join(path, "new"), "not synced");
    expect(await disk.cutPower()).toBe(
      "power failure: 2 of 2 files lost changes that were not synced",
    );
    expect(readFileSync(join(path, "log"), "utf8")).toBe("synced");
  } finally {
    await disk.close();
  }
  expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(path);
});

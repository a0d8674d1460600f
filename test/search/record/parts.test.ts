import { expect, test } from "vitest";
import { readPart, WHOLE } from "../../../src/search/record/parts.js";

test("the part number comes from the flag or from the environment of a scheduler, and is never guessed", () => {
  const read = (flag: string | undefined, env: { readonly [name: string]: string }) => {
    const problems: string[] = [];
    const { index, count } = readPart(flag, env, problems) ?? WHOLE;
    return problems[0] ?? `${index} of ${count}`;
  };
  expect(read(undefined, {})).toBe("0 of 1");
  expect(read("3/16", { CI_NODE_INDEX: "1", CI_NODE_TOTAL: "2" })).toBe("2 of 16");
  expect(read(undefined, { SLURM_ARRAY_TASK_ID: "4", SLURM_ARRAY_TASK_COUNT: "4" })).toBe("0 of 4");
  expect(read(undefined, { CI_NODE_TOTAL: "1" })).toBe("0 of 1");
  expect(read(undefined, { JOB_COMPLETION_INDEX: "2", KVTEST_SHARDS: "5" })).toBe("2 of 5");
  expect(read(undefined, { JOB_COMPLETION_INDEX: "2" })).toContain("KVTEST_SHARDS is not set");
  expect(read(undefined, { SLURM_ARRAY_TASK_ID: "4" })).toContain(
    "SLURM_ARRAY_TASK_COUNT is not set",
  );
  const single = { SLURM_ARRAY_TASK_ID: "7", SLURM_ARRAY_TASK_COUNT: "1" };
  expect(read(undefined, single)).toContain('SLURM_ARRAY_TASK_COUNT is "1" (set KVTEST_SHARDS');
  expect(read(undefined, { ...single, KVTEST_SHARDS: "16" })).toBe("7 of 16");
  expect(read("1/99999999999", {})).toContain("with at most 100000");
  expect(read("0/3", {})).toContain('invalid value for --shard: "0/3"');
});

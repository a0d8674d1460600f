// A register, as a user would define it for --model.
import { defineModel, INCONSISTENT } from "kvtest/checker";

export default defineModel({
  name: "own register",
  init: null,
  partition: (op) => op.key,
  readonly: (op) => op.f === "read",
  step(held, op) {
    if (op.f === "write") return op.value;
    return op.type !== "ok" || op.result === held ? held : INCONSISTENT;
  },
});

#!/usr/bin/env node
import { hasBug, run } from "./node.mjs";

let last = "";

run({
  echo({ echo }) {
    const before = last;
    last = echo;
    // The bug: one in ten replies contains the text of the previous request.
    return {
      type: "echo_ok",
      echo: hasBug && before !== "" && Math.random() < 0.1 ? before : echo,
    };
  },
});

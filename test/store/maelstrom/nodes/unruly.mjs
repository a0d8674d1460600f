#!/usr/bin/env node
// An echo node that misbehaves in the way that its first argument names.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

const [mode, mark] = process.argv.slice(2);
// Without the group and the environment of the node, but with its pipes.
if (mode === "helper") {
  spawn(process.execPath, ["-e", "setTimeout(() => {}, 300000)", mark], {
    detached: true,
    env: {},
    stdio: "inherit",
  });
}
for await (const line of createInterface({ input: process.stdin })) {
  const { src, dest, body } = JSON.parse(line);
  const reply = JSON.stringify({
    src: dest,
    dest: src,
    body: { type: `${body.type}_ok`, in_reply_to: body.msg_id, echo: body.echo },
  });
  if (body.type === "init" || mode === "helper") console.log(reply);
  else if (mode === "deep") {
    console.log(reply.replace(/"echo":".*"/, `"echo":${"[".repeat(1e5)}${"]".repeat(1e5)}`));
  } else {
    for (let i = 0; i < 600; i++) {
      await new Promise((done) => void process.stdout.write("x".repeat(2 ** 20), done));
    }
  }
}

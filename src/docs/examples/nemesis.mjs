// Partitions, pauses and kills three TCP servers with the library kvtest/nemesis.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { createProcessGroupTarget, isolate, openLinks, runSchedule } from "kvtest/nemesis";

const names = ["n1", "n2", "n3"];
const links = await openLinks({ nodes: names });
const nodes = {};

const server = `require("node:net").createServer((socket) => socket.on("error", () => {}).pipe(socket))
  .listen(0, "127.0.0.1", function () { console.log(this.address().port); })`;
async function start(name) {
  // `detached` makes the process the leader of its own process group.
  nodes[name] = spawn("node", ["-e", server], {
    detached: true,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [port] = await once(nodes[name].stdout, "data");
  await links.setUpstream(name, { host: "127.0.0.1", port: Number(port) });
}
await Promise.all(names.map(start));

// n1 sends to n2 through their link. A partition without traffic has no effect.
const peer = connect(links.address("n1", "n2")).on("error", () => {});
const traffic = setInterval(() => peer.write("."), 10);

const target = (name) => ({
  ...createProcessGroupTarget(name, () => nodes[name].pid),
  start: () => start(name),
});
const result = await runSchedule({
  system: { targets: names.map(target), network: links },
  schedule: [
    {
      id: "f1",
      atMs: 100,
      forMs: 300,
      fault: { f: "partition", pattern: "one", grudge: isolate("n1", names) },
    },
    { id: "f2", atMs: 200, forMs: 200, fault: { f: "pause", who: ["n2"] } },
    { id: "f3", atMs: 300, forMs: 200, fault: { f: "kill", who: ["n3"] } },
  ],
  onEvent: ({ id, f, phase, value }) => console.log(id, f, phase, JSON.stringify(value)),
});
console.log(result.broken.length === 0 ? "all faults are reverted" : result.broken);

clearInterval(traffic);
peer.destroy();
await links.close();
for (const node of Object.values(nodes)) node.kill("SIGKILL");

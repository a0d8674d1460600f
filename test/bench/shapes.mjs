// Draws shapes of histories, and compares the CPU time of `kvtest check` on each one with and
// without a violation. A violation should cost at most three times as much as its valid twin, so
// the worst ratios show where a checker is slow.
//
//     npm run build && node test/bench/shapes.mjs          100 shapes with a random seed, about five minutes
//     node test/bench/shapes.mjs SEED COUNT [FIRST]        the same shapes again, from the one with the number FIRST
//     KEEP=FOLDER node test/bench/shapes.mjs SEED 1 17     also keeps the two histories of the last shape
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const commandLine = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));
const [seed = Math.floor(Math.random() * 1e6), count = 100, first = 0] = process.argv
  .slice(2)
  .map(Number);
const TIMEOUT_MS = 10_000;
/** A wrong answer comes from the state of this many changes ago. */
const AGE = 40;

/**
 * `request` returns [f, argument, key of a row]. `step` returns [state, answer], or null if the
 * operation fails. Objects with `hasOneState` have all keys in one state. Those with `isOwn` are given
 * to kvtest as a model of the user.
 */
const MODELS = {
  register: {
    init: null,
    request: ({ pick, value }) => pick(["read", null], ["write", value()]),
    step: (held, f, argument) => (f === "read" ? [held, held] : [argument, argument]),
  },
  cas: {
    init: null,
    request: ({ pick, value }, held) =>
      pick(["read", null], ["write", value()], ["cas", [held, value()]]),
    step(held, f, argument) {
      if (f !== "cas") return MODELS.register.step(held, f, argument);
      return held === argument[0] ? [argument[1], argument] : null;
    },
  },
  text: {
    init: "",
    request: ({ pick, value }) =>
      pick(
        ["get", null],
        ["get", null],
        ["put", `p${value()}`],
        ["append", `a${value()}`],
        ["append", `a${value()}`],
      ),
    step: (text, f, argument) =>
      f === "get" ? [text, text] : [f === "put" ? argument : text + argument, argument],
  },
  queue: {
    init: [],
    request: ({ below, value }, items) =>
      below(10) < (items.length > 10 ? 3 : 5) ? ["enqueue", value()] : ["dequeue", null],
    step: (items, f, argument) =>
      f === "enqueue" ? [[...items, argument], argument] : [items.slice(1), items[0] ?? null],
  },
  counter: {
    init: 0,
    request: ({ pick }) => pick(["add", 1], ["read", null]),
    step: (sum, f, argument) => (f === "add" ? [sum + argument, argument] : [sum, sum]),
  },
  scan: {
    hasOneState: true,
    init: {},
    request({ pick, below, value, keys }) {
      const name = (number) => `k${`${number}`.padStart(3, "0")}`;
      const key = name(below(4 * keys));
      const low = below(4 * keys - 3);
      const range = {
        from: name(low),
        to: name(low + 4),
        limit: pick(null, null, 2),
        descending: pick(false, true),
      };
      return pick(
        ["put", value(), key],
        ["put", value(), key],
        ["delete", null, key],
        ["get", null, key],
        ["scan", range],
      );
    },
    step(rows, f, argument, key) {
      if (f === "get") return [rows, rows[key] ?? null];
      if (f !== "scan") return [{ ...rows, [key]: argument }, argument];
      const { from, to, limit, descending } = argument;
      const names = Object.keys(rows)
        .filter((name) => rows[name] !== null && name >= from && name < to)
        .sort();
      const returned = (descending ? names.reverse() : names).slice(0, limit ?? undefined);
      return [rows, returned.map((name) => [name, rows[name]])];
    },
  },
  transactions: {
    hasOneState: true,
    init: {},
    request: ({ pick, below, value, keys }) => [
      "txn",
      Array.from({ length: 1 + below(4) }, () =>
        pick(["r", below(4 * keys), null], ["w", below(4 * keys), value()]),
      ),
    ],
    step(before, _, steps) {
      const rows = { ...before };
      return [
        rows,
        steps.map(([f, key, value]) => [
          f,
          key,
          f === "r" ? (rows[key] ?? null) : (rows[key] = value),
        ]),
      ];
    },
  },
  // A revision and eight keys, as in etcd. Every answer has the revision.
  revisions: {
    hasOneState: true,
    isOwn: true,
    init: [0, 0, 0, 0, 0, 0, 0, 0, 0],
    request: ({ pick, below, value }) =>
      pick(
        ["store", [1 + below(8), value()]],
        ["store", [1 + below(8), 0]],
        ["look", [1 + below(8)]],
        ["look", []],
      ),
    step: (state, f, [key, value]) => {
      if (f === "look") return [state, key === undefined ? state : [state[0], state[key]]];
      return [state.with(0, state[0] + 1).with(key, value), [state[0] + 1]];
    },
  },
  bank: {
    hasOneState: true,
    isOwn: true,
    init: [20, 20, 20, 20, 20, 20, 20, 20],
    request({ pick, below }) {
      const from = below(8);
      return pick(["look", null], ["move", [from, (from + 1 + below(7)) % 8, 1 + below(9)]]);
    },
    step: (balances, f, argument) => {
      if (f === "look") return [balances, balances];
      const [from, to, amount] = argument;
      if (balances[from] < amount) return [balances, [0]];
      return [balances.with(from, balances[from] - amount).with(to, balances[to] + amount), [1]];
    },
  },
};

/**
 * How the store goes wrong, once. Each takes the latest states, and returns the state from which an
 * operation is answered.
 */
const VIOLATIONS = {
  "stale answer": (states) => states[0],
  "slightly stale answer": (states) => states.at(-Math.min(states.length, AGE / 4)),
  "lost writes": (states) => states[states.push(states[0]) - 1],
  "answer from two states"(states) {
    const older = states.at(-Math.min(states.length, AGE / 4));
    if (typeof older !== "object" || older === null) return older;
    const mixed = structuredClone(states.at(-1));
    for (const [i, key] of Object.keys(older).entries()) if (i % 2 === 0) mixed[key] = older[key];
    return mixed;
  },
};

function createDraws(start) {
  let state = start;
  const fraction = () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let x = Math.imul(state ^ (state >>> 15), 1 | state);
    x = (x + Math.imul(x ^ (x >>> 7), 61 | x)) ^ x;
    return ((x ^ (x >>> 14)) >>> 0) / 2 ** 32;
  };
  const below = (bound) => Math.floor(fraction() * bound);
  return { fraction, below, pick: (...items) => items[below(items.length)] };
}

function drawShape(number) {
  const { pick, below } = createDraws(1000 * seed + number);
  return {
    model: pick(...Object.keys(MODELS)),
    operations: pick(2000, 20_000),
    clients: pick(3, 5, 10, 20),
    keys: pick(1, 4, 16),
    values: pick("distinct", "distinct", 5),
    timeouts: pick(0, 0, 0.01, 0.03),
    violation: pick(...Object.keys(VIOLATIONS)),
    place: pick(0.1, 0.5, 0.9),
    seed: below(2 ** 31),
  };
}

/**
 * The events of busy clients, as lines of JSON. Half of the operations that time out take effect.
 */
function generate(shape, violation) {
  const model = MODELS[shape.model];
  const draws = createDraws(shape.seed);
  let written = 0;
  const value = () => (shape.values === "distinct" ? ++written : 1 + draws.below(shape.values));
  const objects = Array.from({ length: model.hasOneState ? 1 : shape.keys }, () => [model.init]);
  const clients = Array.from({ length: shape.clients }, (_, process) => ({ process, op: null }));
  const lines = [];
  const record = ({ process, op: { f, key } }, type, content) =>
    lines.push(
      JSON.stringify({ time: 1000 * lines.length, process, type, f, key, value: content }),
    );
  let begun = 0;
  let pending = violation;
  const execute = (op) => {
    const { states, f, argument, key } = op;
    const isLost = draws.fraction() < shape.timeouts;
    if (isLost && draws.fraction() < 0.5) return { type: "info" };
    const [state, answer] = model.step(states.at(-1), f, argument, key) ?? [];
    if (state === undefined) return { type: isLost ? "info" : "fail" };
    if (pending !== null && !isLost && begun > shape.place * shape.operations) {
      const changed = [...states];
      const [, wrong = answer] = model.step(pending(changed), f, argument, key) ?? [];
      if (JSON.stringify(wrong) !== JSON.stringify(answer)) {
        pending = null;
        states.push(changed.at(-1));
        return { type: "ok", answer: wrong };
      }
    }
    if (state !== states.at(-1)) states.push(state);
    states.splice(0, states.length - AGE);
    return isLost ? { type: "info" } : { type: "ok", answer };
  };
  while (begun < shape.operations || clients.some(({ op }) => op !== null)) {
    const client = draws.pick(...clients);
    const { op } = client;
    if (op === null) {
      if (begun === shape.operations) continue;
      const object = draws.below(objects.length);
      const [f, argument, row] = model.request(
        { ...draws, value, keys: shape.keys },
        objects[object].at(-1),
      );
      client.op = {
        states: objects[object],
        f,
        argument,
        key: model.hasOneState ? row : `k${object}`,
      };
      record(client, "invoke", argument);
      begun++;
    } else if (op.outcome === undefined) op.outcome = execute(op);
    else {
      record(client, op.outcome.type, op.outcome.type === "ok" ? op.outcome.answer : op.argument);
      if (op.outcome.type === "info") client.process += shape.clients;
      client.op = null;
    }
  }
  return `${lines.join("\n")}\n`;
}

const writeOwnModel = ({ init, step }) => `const run = ${step};
export default {
  name: "own",
  init: ${JSON.stringify(init)},
  readonly: ({ f }) => f === "look",
  step(state, { f, type, value, result }) {
    const [after, answer] = run(state, f, value);
    return type !== "ok" || answer.every((number, i) => number === result[i]) ? after : Symbol.for("kvtest.inconsistent");
  },
};
`;

/** The verdict and the CPU seconds of the whole process. */
function check(folder, name, shape, violation) {
  const model = MODELS[shape.model];
  const file = join(folder, `${name}.jsonl`);
  writeFileSync(file, generate(shape, violation));
  if (model.isOwn) writeFileSync(join(folder, "model.mjs"), writeOwnModel(model));
  const options = model.isOwn ? ["--model", join(folder, "model.mjs")] : [];
  const { status, output } = spawnSync(
    process.execPath,
    ["--require", join(folder, "report-usage.cjs"), commandLine, "check", file, ...options],
    {
      stdio: ["ignore", "ignore", "ignore", "pipe"],
      encoding: "utf8",
      timeout: TIMEOUT_MS,
      killSignal: "SIGKILL",
    },
  );
  if (status === null) return { verdict: "no answer", seconds: TIMEOUT_MS / 1000 };
  return {
    verdict: ["valid", "invalid", "unknown"][status] ?? `exit ${status}`,
    seconds: Number(output[3]),
  };
}

function reportUsage() {
  process.on("exit", () => {
    const { user, system } = process.cpuUsage();
    require("node:fs").writeSync(3, `${(user + system) / 1e6}`);
  });
}

function formatRow({ number, shape, valid, broken, ratio }) {
  const { model, operations, clients, keys, values, timeouts, violation, place } = shape;
  const format = ({ verdict, seconds }) => `${verdict} ${seconds.toFixed(2)} s`.padStart(17);
  const load = `${operations} operations, ${clients} clients, ${keys} keys, ${values} values, ${100 * timeouts} % timeouts`;
  return `${`${number}`.padStart(3)} ${ratio.toFixed(1).padStart(5)} ${format(broken)} ${format(valid)}  ${model}: ${load}, ${violation} at ${100 * place} %`;
}

const folder = process.env["KEEP"] ?? mkdtempSync(join(tmpdir(), "kvtest-bench-"));
try {
  writeFileSync(join(folder, "report-usage.cjs"), `(${reportUsage.toString()})();\n`);
  console.log(`seed ${seed}\n no. ratio    with violation           without`);
  const rows = [];
  for (let number = first; number < first + count; number++) {
    const shape = drawShape(number);
    const valid = check(folder, "valid", shape, null);
    // Without a verdict on the valid twin, there is nothing to compare with.
    const broken =
      valid.verdict === "valid"
        ? check(folder, "broken", shape, VIOLATIONS[shape.violation])
        : { verdict: "skipped", seconds: 0 };
    rows.push({ number, shape, valid, broken, ratio: broken.seconds / valid.seconds });
    console.log(formatRow(rows.at(-1)));
    if (valid.verdict === "invalid") process.exitCode = 1;
  }
  // Concurrent operations may explain a wrong answer.
  const compared = rows.filter(
    ({ broken }) => broken.verdict !== "valid" && broken.verdict !== "skipped",
  );
  const undecided = rows.filter(({ valid }) => valid.verdict !== "valid").length;
  const slow = compared.filter(({ ratio }) => ratio > 3).length;
  console.log(
    `\n${slow} of ${compared.length} violations took more than three times as long. ${undecided} valid twins did not pass. The worst:`,
  );
  for (const row of compared.sort((a, b) => b.ratio - a.ratio).slice(0, 5)) {
    console.log(formatRow(row));
  }
} finally {
  if (process.env["KEEP"] === undefined) rmSync(folder, { recursive: true, force: true });
}

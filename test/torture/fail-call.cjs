/**
 * Preloaded into kvtest to let one file system call fail with EIO. A write fails after half of its data, as on a full disk.
 * `KVTEST_FAIL_CALL` is the number of the call that fails, from 1, or 0 for none. Only the first two calls of each place in
 * the program count, and none for kvtest's own program files. Prints the failed call and the number of calls to stderr.
 */

const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { dirname } = require("node:path");
const { isMainThread } = require("node:worker_threads");

const FAILING = Number(process.env.KVTEST_FAIL_CALL);
const ROOT = dirname(dirname(__dirname));
const NAMES =
  "open close read write readFile writeFile appendFile copyFile mkdir mkdtemp readdir rename rm unlink symlink readlink stat lstat fstat ftruncate".split(
    " ",
  );
const writeSync = fs.writeSync;
const report = (text) => void writeSync(2, `${text}\n`);

let calls = 0;
/** Number of calls by place in the program. */
const places = new Map();

function isRepeated(name) {
  const frames = new Error(name).stack.split("\n");
  const place = `${name} ${frames.find((line) => line.includes("/dist/")) ?? ""}`;
  places.set(place, (places.get(place) ?? 0) + 1);
  return places.get(place) > 2;
}

/** Returns the error of this call, or null. */
const next = (name, [target]) => {
  const isOwn = typeof target === "string" && target.startsWith(ROOT);
  // 0, 1 and 2 are the standard streams.
  if (isOwn || target instanceof URL || (typeof target === "number" && target <= 2)) return null;
  if (isRepeated(name) || ++calls !== FAILING) return null;
  report(`call ${calls} fails: ${name} ${target}`);
  return Object.assign(new Error(`EIO: i/o error, ${name} '${target}'`), {
    code: "EIO",
    errno: -5,
    syscall: name,
  });
};

/** Whether a synchronous call is in progress: `writeFileSync` calls `openSync`, in some versions of Node. */
let isNested = false;

function patch(object, name, fail) {
  const original = object[name];
  if (typeof original !== "function") return;
  object[name] = function patched(...args) {
    if (isNested) return original.apply(this, args);
    const error = next(name, args);
    isNested = name.endsWith("Sync");
    try {
      if (error === null) return original.apply(this, args);
      if (name === "writeFileSync") {
        original(args[0], args[1].slice(0, args[1].length / 2), args[2]);
      }
      if (name === "writeSync") original(args[0], args[1].slice(args[2] ?? 0, args[1].length / 2));
    } finally {
      isNested = false;
    }
    return fail(error, args);
  };
}

if (isMainThread) {
  for (const name of NAMES) {
    patch(fs, `${name}Sync`, (error) => {
      throw error;
    });
    patch(fs, name, (error, args) => process.nextTick(args.at(-1), error));
    patch(fs.promises, name, async (error) => {
      throw error;
    });
  }
  syncBuiltinESMExports();
  process.on("exit", () => report(`file system calls: ${calls}`));
}

/** The parts that all scripts have, as their text. They use only what Node.js comes with. */

import { NODES_MAX } from "../../core/test-spec.js";

export const IMPORTS = String.raw`import { spawn, spawnSync } from "node:child_process";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";`;

/** The variable by which a script learns that it has a network of its own, and the start of its addresses. */
export const NETWORK = { variable: "SCRIPT_NETWORK", subnet: "10.9.0" } as const;
export const ADD_ADDRESSES = `PATH=$PATH:/usr/sbin:/sbin; (echo link set lo up; seq -f "address add ${NETWORK.subnet}.%g dev lo" 11 ${10 + NODES_MAX}) | ip -batch -`;

/** What a script prints before it exits with 1. An error of Node.js has that exit code too. */
export const SHOWN = "The defect has shown";

const EXCHANGE = String.raw`const exchange = (node, bytes, parse) => new Promise((resolve, reject) => {
  let text = "";
  const socket = net.connect(node.port, node.host).setEncoding("utf8").setTimeout(TIMEOUT_MS, () => socket.destroy());
  socket.on("error", reject).on("close", () => reject(new Error("no reply"))).write(bytes);
  socket.on("data", (more) => {
    const reply = parse((text += more));
    if (reply !== undefined) resolve(reply), socket.destroy();
  });
});`;

/** `transmit(node, request)` for each protocol. It resolves with `{ status, text }`. */
export const TRANSMIT = {
  http: String.raw`async function transmit(node, { path, ...request }) {
  const reply = await fetch("http://" + node.host + ":" + node.port + path, { ...request, signal: AbortSignal.timeout(TIMEOUT_MS) });
  return { status: reply.status, text: await reply.text() };
}`,
  redis: String.raw`${EXCHANGE}
async function transmit(node, words) {
  const bytes = "*" + words.length + "\r\n" + words.map((word) => "$" + Buffer.byteLength(word) + "\r\n" + word + "\r\n").join("");
  const isWhole = (text) => text.endsWith("\r\n") && (!/^\$\d/.test(text) || Buffer.byteLength(text) > parseInt(text.slice(1)) + text.indexOf("\n") + 2);
  const text = await exchange(node, bytes, (text) => (isWhole(text) ? text : undefined));
  const [, host, port] = /^-MOVED \d+ (\S+):(\d+)/.exec(text) ?? [];
  return host ? transmit({ host, port }, words) : { status: text[0] === "-" ? 500 : 200, text: text.replace(/^\$-1/, "(nil)").trim() };
}`,
  line: String.raw`${EXCHANGE}
const transmit = (node, line) => exchange(node, line, (text) => (text.includes("\n") ? { status: 200, text: text.split(/\r?\n/)[0] } : undefined));`,
  packet: String.raw`${EXCHANGE}
const transmit = (node, line) => exchange(node, line, (text) => ({ status: 200, text }));`,
} as const;

/** `copyProject(node)` makes the files of a node, and returns the folder in which it starts. */
const COPY_PROJECT = String.raw`// Each node works on its own copy of this folder.
const PROJECT = process.cwd();
const isWithin = (file, folder) => (file + "/").startsWith(path.join(folder, "/"));
const succeeds = (work) => { try { return work(), true; } catch { return false; } };
const isThere = (file) => succeeds(() => fs.lstatSync(file));
function canCopy(file) {
  if (file === DIR || [".git", "runs"].includes(path.relative(PROJECT, file)) || !isThere(file)) return false;
  const status = fs.lstatSync(file);
  return status.isSymbolicLink() || ((status.isFile() || status.isDirectory()) && succeeds(() => fs.accessSync(file, fs.constants.R_OK)));
}
function copyTree(from, to) {
  if (!canCopy(from)) return;
  const status = fs.lstatSync(from);
  fs.mkdirSync(status.isDirectory() ? to : path.dirname(to), { recursive: true });
  if (status.isDirectory()) for (const name of fs.readdirSync(from)) copyTree(path.join(from, name), path.join(to, name));
  else if (isThere(to)) return;
  else if (status.isSymbolicLink()) fs.symlinkSync(fs.readlinkSync(from), to);
  else fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
}
function copyProject(node) {
  const [copy, upper, scratch] = ["files", "changes", "overlay"].map((name) => path.join(DIR, node.name, name));
  const locate = (file) => path.join(copy, file);
  for (const folder of [locate(PROJECT), upper, scratch]) fs.mkdirSync(folder, { recursive: true });
  const from = fs.realpathSync(node.from ?? ".");
  const leftOut = (node.without ?? []).map((name) => path.join(from, name));

  // An overlay is a copy that takes no time, so it can include the folder above. It would not show what is mounted within.
  const listMounts = () => fs.readFileSync("/proc/self/mounts", "utf8").split("\n").map((line) => (line.split(" ")[1] ?? "").replaceAll("\\040", " "));
  const hasMounts = (folder) => listMounts().some((point) => point && point !== folder && isWithin(point, folder) && !isWithin(point, DIR));
  const options = (folder) => "userxattr,lowerdir=" + folder + ",upperdir=" + upper + ",workdir=" + scratch;
  const mount = (folder) => !hasMounts(folder) && spawnSync("mount", ["-t", "overlay", "overlay", "-o", options(folder), locate(folder)]).status === 0;
  const overlaid = process.env.${NETWORK.variable} && [path.dirname(PROJECT), PROJECT].find(mount);
  if (overlaid) fs.chmodSync(path.join(scratch, "work"), 0o700);

  const included = [];
  function include(file) {
    if (included.some((folder) => isWithin(file, folder))) return;
    included.push(file);
    if (!overlaid || !isWithin(file, overlaid)) copyTree(file, locate(file));
    redirectLinks(file);
  }
  // A link must not lead out of the copy, except to a program or to what cannot be changed.
  function redirectLinks(file) {
    if (!canCopy(file) || leftOut.includes(file)) return;
    if (fs.lstatSync(file).isDirectory()) {
      for (const entry of fs.readdirSync(file, { withFileTypes: true })) if (!entry.isFile()) redirectLinks(path.join(file, entry.name));
    }
    if (!fs.lstatSync(file).isSymbolicLink()) return;
    const status = fs.existsSync(file) && fs.statSync(file);
    const target = status ? fs.realpathSync(file) : path.resolve(path.dirname(file), fs.readlinkSync(file));
    const isData = status && (status.isDirectory() || (status.isFile() && !(status.mode & 0o111))) && succeeds(() => fs.accessSync(target, fs.constants.W_OK));
    const isCopied = !status || isData || isWithin(target, PROJECT);
    fs.unlinkSync(locate(file));
    fs.symlinkSync(isCopied ? locate(target) : target, locate(file));
    if (status && isCopied) include(target);
  }
  [PROJECT, from].forEach(include);

  const remove = (file) => isThere(file) && isWithin(fs.realpathSync(path.dirname(file)), fs.realpathSync(copy)) && fs.rmSync(file, { recursive: true });
  leftOut.map(locate).forEach(remove);
  for (const folder of (node.shared ?? []).map((name) => path.resolve(name))) {
    const common = path.join(DIR, "shared", folder);
    if (!isThere(common) && fs.existsSync(folder)) copyTree(fs.realpathSync(folder), common);
    for (const one of [common, path.dirname(locate(folder))]) fs.mkdirSync(one, { recursive: true });
    remove(locate(folder));
    fs.symlinkSync(common, locate(folder));
  }
  return locate(from);
}`;

export const RUNTIME = String.raw`// The nodes get a network of their own if Linux allows that, and end with this script.
const unshare = ["-rnpf", "--kill-child", "--mount-proc", "sh", "-c", '${ADD_ADDRESSES} && "$@"', "sh"];
if (!process.env.${NETWORK.variable} && spawnSync("unshare", [...unshare, "true"]).status === 0) {
  const env = { ...process.env, ${NETWORK.variable}: "${NETWORK.subnet}" };
  process.exit(spawnSync("unshare", [...unshare, ...process.argv], { env, stdio: "inherit" }).status ?? 2);
}
const DIR = fs.mkdtempSync(path.join(os.tmpdir(), "reproduce-"));
const nodes = Object.entries(describeNodes(DIR, process.env.${NETWORK.variable} ?? "127.0.0")).map(([name, node]) => ({ name, ...node }));
const signal = (node, name) => { try { process.kill(-node.child.pid, name); } catch {} };
process.on("exit", () => nodes.forEach((node) => signal(node, "SIGKILL")));
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => process.exit(2));
process.on("uncaughtException", (error) => end(2, "Nothing was shown: " + error.message));
let happened = [], hasBegun = false, ids = Date.now() % 1e12;
// Secrets are hidden before a line is cut, and so is each word with a part of one, plain or encoded.
function hide(text) {
  const secrets = SECRETS.map((name) => process.env[name]).filter(Boolean).sort((a, b) => b.length - a.length);
  const encode = (secret) => ["base64", "base64url"].map((alphabet) => Buffer.from(secret).toString(alphabet));
  const forms = secrets.flatMap((secret) => [secret, JSON.stringify(secret).slice(1, -1), encodeURIComponent(secret), ...encode(secret)]);
  const shifted = secrets.flatMap((secret) => [...encode("-" + secret), ...encode("--" + secret)]);
  const parts = [...forms, ...shifted].flatMap((form) => Array.from(form.slice(7), (_, i) => form.slice(i, i + 8)));
  const hidden = forms.reduce((rest, form) => rest.replaceAll(form, "***"), text);
  return hidden.replace(/[^\s"']{8,}/g, (word) => (parts.some((part) => word.includes(part)) ? "***" : word));
}
function shorten(text) {
  const line = hide(text).replace(/\s+/g, " ");
  return line.length <= 200 ? line : line.slice(0, 200).replace(/[\w%+/=.~-]*$/, "...");
}
function end(code, text) {
  const files = "The logs and the data" + (SECRETS.length > 0 ? ", in which no secret is hidden," : "");
  console.log(hide([...happened, text].join("\n")) + "\n" + files + " are in " + DIR);
  process.exit(code);
}

class Detour extends Error {}
function expect(isSo) { if (!isSo) throw new Detour(); }
async function until(condition, ms = 10_000) {
  for (const end = Date.now() + ms; !(await condition()); await sleep(100)) expect(Date.now() < end);
}
const listens = (node) => new Promise((resolve) => {
  const socket = net.connect(node.port, node.host, () => (socket.destroy(), resolve(true))).on("error", () => resolve(false));
});
${COPY_PROJECT}
function launch(node) {
  const { command, env, files = {} } = (node.child && node.restart) || node.start;
  if (!node.child) {
    for (const name of ["data", ...(node.folders ?? [])]) fs.mkdirSync(path.join(DIR, node.name, name), { recursive: true });
    node.cwd = copyProject(node);
  }
  const { cwd } = node;
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(DIR, node.name, "data", name), text);
  const log = fs.openSync(path.join(DIR, node.name + ".log"), "a");
  node.child = spawn(command[0], command.slice(1), { cwd, env: { ...process.env, HOME: cwd, PWD: cwd, ...env }, stdio: ["pipe", log, log], detached: true });
  node.isUp = true;
  node.exited = new Promise((resolve) => node.child.on("exit", resolve)).then(() => {
    const last = fs.readFileSync(path.join(DIR, node.name + ".log"), "utf8").split("\n").slice(-20).join("\n");
    if (node.isUp && hasBegun && SIGN === "exit") end(1, last + "\n${SHOWN}: " + node.name + " has exited.");
    if (node.isUp) end(2, last + "\nNothing was shown: " + node.name + " has exited.");
  });
}
async function setUp(node) {
  const step = (hasBegun && node.afterRestart) || node.afterStart;
  const run = ({ command, env }) => new Promise((resolve) => {
    spawn(command[0], command.slice(1), { cwd: node.cwd, env: { ...process.env, HOME: node.cwd, PWD: node.cwd, ...env }, stdio: "ignore" }).on("exit", (code) => resolve(code === 0));
  });
  const ask = ({ url, ...request }) => fetch(url, request).then(({ ok }) => ok, () => false);
  if (step) await until(() => !node.isUp || (step.url ? ask(step) : run(step)), 60_000);
}
async function start(...some) {
  const down = some.filter((node) => !node.isUp);
  for (const node of down) happened.push("start " + node.name), launch(node);
  for (const node of down) await until(() => listens(node), 60_000);
  // After a restart, this may succeed only when other nodes are back.
  const setups = Promise.all(down.map(setUp));
  await (hasBegun ? void setups.catch(() => {}) : setups);
}
async function kill(...some) {
  for (const node of some) happened.push("kill " + node.name), (node.isUp = false), signal(node, "SIGKILL");
  await Promise.all(some.map((node) => node.exited));
}
// The story had these pauses. Some defects need haste instead, so every other round leaves them out.
const idle = (ms) => sleep(round % 2 === 1 ? ms : 0);
function pause(node) { happened.push("pause " + node.name), signal(node, "SIGSTOP"); }
function resume(node) { happened.push("resume " + node.name), signal(node, "SIGCONT"); }

const base64 = (text) => Buffer.from(text).toString("base64");
const ask = (node, request) => transmit(node, request).catch((error) => ({ status: 0, text: error.message }));
async function send(node, request) {
  const reply = await ask(node, request);
  happened.push(shorten(node.name + " " + JSON.stringify(request)), "  -> " + shorten(reply.status + " " + reply.text));
  return reply;
}
// The script learns from the healthy cluster how it says "done" and "no such key". Words with digits vary.
const forms = { done: new Set(), missing: new Set() };
const formOf = ({ status, text }) => status + " " + text.split(/[^\w+/=-]+/).filter((word) => !/\d/.test(word)).join(" ");
const isDone = (reply) => forms.done.has(formOf(reply));
const isMissing = (reply) => forms.missing.has(formOf(reply));
function has({ status, text }, value) {
  const texts = [text];
  try { JSON.parse(text, (_, part) => (texts.push(String(part)), part)); } catch {}
  return status >= 200 && status < 300 && texts.some((one) => one.includes(value) || one.includes(base64(String(value))));
}
const newKey = () => "k" + String(++ids).padStart(12, "0");
async function learn(node) {
  const key = newKey() + "z";
  let before;
  for (const [request, value] of listLessons(key)) {
    const reply = await ask(node, request);
    let read;
    if (reply.status < 200 || reply.status >= 300) return false;
    const isSeen = async () => ((read = await ask(node, plain.read(key))), value ? has(read, value) : read.status > 0 && read.status < 500 && !has(read, before));
    if (!(await until(isSeen, 1000).then(() => true, () => false))) return false;
    forms.done.add(formOf(reply));
    before = value;
    if (!value) forms.missing.add(formOf(read));
  }
  const missing = await ask(node, plain.read(newKey() + "z"));
  return missing.status > 0 && forms.missing.add(formOf(missing));
}
const takesWrites = async (node) => node.isUp && isDone(await ask(node, plain.write(newKey() + "z")));
const awaitWrites = (node) => until(() => takesWrites(node));
async function fill(node, count) {
  happened.push(node.name + " gets " + count + " writes of other keys");
  for (let i = 0; i < count && (await takesWrites(node)); i++);
}
// Repeats a read until the node answers it, with one of these values or with "no such key".
async function read(node, request, values) {
  let reply;
  const isAnswer = () => isMissing(reply) || (values ? values.some((value) => has(reply, value)) : reply.status === 200);
  await until(async () => ((reply = await send(node, request)), isAnswer() || !happened.splice(-2)));
  return reply;
}
async function findNode(condition) {
  let found;
  await until(async () => { for (const node of nodes) found ??= (await condition(node)) ? node : undefined; return found; }, 60_000);
  return found;
}

try {
  for (const node of nodes) if (await listens(node)) end(2, "Another program listens at " + node.host + ":" + node.port);
  await start(...nodes);
  await findNode(learn);
} catch (error) {
  end(2, "Nothing was shown: " + (error.message || "the cluster did not serve within a minute"));
}
hasBegun = true;
// Any node may lead, so the nodes take the parts of the story in turn.
const deadline = Date.now() + 1000 * (process.argv[2] ?? 20);
let round = 0;
for (let turn = 0; round === 0 || Date.now() < deadline; turn++) {
  try {
    nodes.forEach(resume);
    await start(...nodes);
    const cast = nodes.map((_, i) => nodes[(i + turn) % nodes.length]);
    await findNode(takesWrites);
    if (!(await takesWrites(cast[FIRST_WRITER]))) continue;
    round++;
    happened = [];
    await story(newKey(), cast);
    if (SIGN === "answers") end(1, "${SHOWN}, in round " + round + ".");
    await sleep(500);
  } catch (error) {
    if (!(error instanceof Detour)) throw error;
    if (round === 0) end(2, "Nothing was shown: no node accepts writes");
  }
}
happened = [];
end(0, "The defect has not shown in " + round + (round === 1 ? " round." : " rounds."));`;

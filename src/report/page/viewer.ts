/**
 * The viewer: checks a dropped history in a worker and shows the same page as the report of a run. No data leaves the
 * machine: the page's policy forbids network access.
 */

import { escapeInvisible } from "../chart/html.js";
import { unpackOperations } from "../packed.js";
import { inflate } from "./data.js";
import { showPage } from "./show.js";
import type { CheckResponse, CheckRequest } from "./viewer-messages.js";

const root = document.documentElement;
const byId = (id: string): HTMLElement | null => document.getElementById(id);
const drop = byId("drop");
const status = byId("status");
const problems = byId("problems");
const shown = byId("shown");
const stop = byId("stop");
const choice = document.querySelector<HTMLSelectElement>("#workload");
const [map, initial] = ["#map", "#initial"].map((id) => document.querySelector<HTMLInputElement>(id));
const input = document.querySelector<HTMLInputElement>("#file");

const workerCode = URL.createObjectURL(new Blob([byId("checker")?.textContent ?? ""], { type: "text/javascript" }));
let worker: Worker | null = null;
/** Removes the listeners of the previous page. */
let before: AbortController | null = null;
let last: { readonly name: string; readonly bytes: ArrayBuffer } | null = null;

const showStatus = (text: string): void => {
  if (status !== null) status.textContent = text;
};

const busy = (isBusy: boolean): void => {
  root.dataset["viewer"] = isBusy ? "busy" : "idle";
  if (stop !== null) stop.hidden = !isBusy;
};

const halt = (): void => {
  worker?.terminate();
  worker = null;
  busy(false);
};

const check = (name: string, bytes: ArrayBuffer): void => {
  halt();
  clear();
  last = { name, bytes };
  busy(true);
  showStatus(`Reading ${escapeInvisible(name)}`);
  worker = new Worker(workerCode);
  worker.addEventListener("message", ({ data }: MessageEvent<CheckResponse>) => void handleResponse(data, name));
  worker.addEventListener("error", (event) => {
    halt();
    refuse([{ line: 0, message: `the checker failed: ${event.message}` }], 1);
  });
  const task: CheckRequest = {
    name,
    bytes,
    workload: choice?.value ?? "",
    map: map?.value ?? "",
    initial: initial?.value ?? "",
  };
  // Copied instead of transferred, because it is checked again if an option changes.
  worker.postMessage(task, []);
};

const clear = (): void => {
  before?.abort();
  before = null;
  shown?.replaceChildren();
  problems?.replaceChildren();
  delete root.dataset["timeline"];
};

const handleResponse = async (answer: CheckResponse, name: string): Promise<void> => {
  if (answer.kind === "progress") {
    showStatus(`${answer.words} … ${escapeInvisible(name)}`);
    return;
  }
  halt();
  if (answer.kind === "problems") {
    showStatus(`${escapeInvisible(name)} is not a history:`);
    refuse(answer.problems, answer.problemCount);
    return;
  }
  showStatus(`${escapeInvisible(name)} was checked on this machine. Drop another file to check it.`);
  document.title = `${escapeInvisible(answer.title)} (kvtest)`;
  if (shown === null) return;
  // Data from the file is escaped, see html.ts.
  shown.innerHTML = answer.body;
  before = new AbortController();
  const table = unpackOperations({ ...answer.payload.packed, bytes: answer.bytes });
  await showPage({ payload: answer.payload, table }, before.signal);
};

const refuse = (found: readonly { readonly line: number; readonly message: string }[], count: number): void => {
  const more = count - found.length;
  const lines = [
    ...found.map(({ line, message }) => (line === 0 ? message : `line ${line}: ${message}`)),
    ...(more > 0 ? [`and ${more.toLocaleString("en-US")} more`] : []),
  ];
  problems?.replaceChildren(
    ...lines.map((line) => Object.assign(document.createElement("li"), { textContent: escapeInvisible(line) })),
  );
};

const open = async (file: File | undefined): Promise<void> => {
  if (file !== undefined) check(file.name, await file.arrayBuffer());
};

input?.addEventListener("change", () => void open(input.files?.[0]));
stop?.addEventListener("click", () => {
  halt();
  showStatus("Stopped.");
});
for (const option of [choice, map, initial])
  option?.addEventListener("change", () => {
    if (last !== null) check(last.name, last.bytes);
  });
// Listens on the whole page: outside of the drop area, the browser would otherwise open the file.
addEventListener("dragover", (event) => {
  event.preventDefault();
  drop?.classList.add("over");
});
addEventListener("dragleave", () => drop?.classList.remove("over"));
addEventListener("drop", (event) => {
  event.preventDefault();
  drop?.classList.remove("over");
  void open(event.dataTransfer?.files[0]);
});

/** Opens the history that is embedded in the page. */
const openEmbedded = async (): Promise<void> => {
  const own = byId("own");
  if (own === null) return;
  const bytes = Uint8Array.from(atob(own.textContent ?? ""), (character) => character.charCodeAt(0));
  check(own.dataset["name"] ?? "history", (await inflate(bytes)).buffer);
};

busy(false);
void openEmbedded();

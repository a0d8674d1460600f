// Runs before each test file, so that Node.js can import it.
import { register } from "node:module";

// A process runs many test files, and needs the hooks only once.
if (!globalThis.hasTypeScriptHooks) register("./typescript-hooks.mjs", import.meta.url);
globalThis.hasTypeScriptHooks = true;

// This file is in TypeScript, so it has to wait for the hooks.
await import("./seed-fast-check.ts");

/** Runs before each test file, so that properties get the same cases on every machine. */

import { configureGlobal } from "fast-check";
import { chooseSeed } from "./rounds.js";

configureGlobal({ seed: chooseSeed("fast-check") });

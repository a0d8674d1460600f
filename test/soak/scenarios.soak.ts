/** Every scenario has its expected result, and the documentation shows its output. `UPDATE=1` writes it. */

import { SCENARIOS } from "../../src/reference/shell/scenarios.js";
import { testOutput } from "../reference/shell/scenario-output.js";

testOutput(SCENARIOS);

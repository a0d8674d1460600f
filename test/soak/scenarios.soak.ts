/** Every scenario has its expected result. */

import { SCENARIOS } from "../../src/store/reference/shell/scenarios.js";
import { testScenarios } from "../store/reference/shell/play-scenarios.js";

testScenarios(SCENARIOS);

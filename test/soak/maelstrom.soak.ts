/** Every example node for Maelstrom, in JavaScript and in Python. */

import { testExamples } from "../store/maelstrom/examples.js";

testExamples("mjs");
testExamples("py");

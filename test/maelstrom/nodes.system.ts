/** Some of the example nodes. The soak tests run all of them. */

import { EXAMPLES, testExamples } from "./examples.js";

const some = (...names: readonly string[]) => EXAMPLES.filter(([name]) => names.includes(name));

testExamples("mjs", some("broadcast", "lin-kv"));
testExamples("py", some("g-set"));

import { expect, test } from "vitest";
import { advise, type Reading } from "../../../src/search/pool/machine.js";

const read = ({ slowdown = 1, idleCores = 1, memory = 98, disk = 100 }): Reading => ({
  slowdown,
  cores: 1,
  idleCores,
  free: { memory, "disk space": disk },
  freeAtFirst: { memory: 100, "disk space": 100 },
});

test.each([
  ["an idle machine gets another cluster", {}, [1, 1], "add"],
  ["nothing is added before one cluster has shown what it costs", {}, [null], "keep"],
  ["only a few clusters start at once", {}, [1, null, null, null], "keep"],
  ["beyond those, they start one by one", {}, [1, 1, 1, 1, 1], "add"],
  ["a busy machine keeps what it has", { slowdown: 4 }, [1, 1], "keep"],
  ["so does one without idle time", { idleCores: 0.1 }, [1, 1], "keep"],
  ["but each core gets two clusters, which mostly wait", { idleCores: 0.1 }, [1], "add"],
  ["an overloaded machine loses a cluster", { slowdown: 9 }, [1, 1], { lack: "processor time" }],
  ["the load of a start takes no cluster away", { slowdown: 9 }, [1, null], "keep"],
  ["a late process of kvtest loses a cluster", {}, [1, 400], { lack: "processor time" }],
  ["a large cluster is added if it fits", { memory: 80 }, [1], "add"],
  ["the memory of a cluster that starts is reserved", { memory: 80 }, [1, null], "keep"],
  ["a lack of memory takes a cluster away", { memory: 20 }, [1, null], { lack: "memory" }],
  ["so does a full disk", { disk: 20 }, [1, 1], { lack: "disk space" }],
])("%s", (_, machine, clusters, advice) => {
  expect(advise(read(machine), clusters)).toEqual(advice);
});

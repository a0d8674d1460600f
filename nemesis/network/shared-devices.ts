/**
 * Prepares the network devices of a host so that packets to some addresses can be shaped.
 * Everything else that the host sends passes unchanged.
 */

import { errorMessage } from "../../checker/base/text.js";
import { findExecutable, runSystemTool } from "../host/run-program.js";
import type { UndoJournal } from "../host/undo-journal.js";
import { parseDisciplines, SHARED_ROOT } from "./traffic-control.js";

/**
 * Returns the device that sends to each address. Each queueing discipline that is added is recorded
 * in the journal.
 *
 * @throws if a device has a queueing discipline that somebody configured, which would be lost
 */
export async function openSharedDevices(
  addresses: readonly string[],
  journal: UndoJournal,
): Promise<{ readonly [address: string]: string }> {
  const devices = Object.fromEntries(
    await Promise.all(
      addresses.map(async (address) => [address, await findDevice(address)] as const),
    ),
  );
  for (const device of new Set(Object.values(devices))) {
    const existing = (await listDisciplines()).find(
      ({ dev, root }) => dev === device && root === true,
    );
    if (existing !== undefined && existing.handle !== "0:") {
      throw new Error(
        `${device} has a configured queueing discipline, which kvtest does not replace: ${existing.kind} ${existing.handle} ` +
          "(expected the default of the kernel)",
      );
    }

    const entry = journal.begin({ undo: "traffic-control", device });
    try {
      await runTc(["qdisc", "add", "dev", device, "root", "handle", SHARED_ROOT, "htb"]);
    } catch (error) {
      journal.end(entry);
      throw error;
    }
  }
  return devices;
}

/** Removes the queueing discipline of kvtest. Resolves with false if the device has none. */
export async function closeSharedDevice(device: string): Promise<boolean> {
  const disciplines = await listDisciplines();
  if (!disciplines.some(({ dev, handle }) => dev === device && handle === SHARED_ROOT)) {
    return false;
  }

  await runTc(["qdisc", "del", "dev", device, "root", "handle", SHARED_ROOT]);
  return true;
}

/**
 * Explains why packets cannot be delayed; null if they can. Tries it in a network namespace that
 * ends immediately.
 */
export async function explainNoNetem(): Promise<string | null> {
  const tc = findExecutable("tc");
  if (tc === null) return "tc is not installed";
  try {
    await runSystemTool("unshare", ["--net", tc, "qdisc", "add", "dev", "lo", "root", "netem"]);
    return null;
  } catch (error) {
    const why = errorMessage(error);
    return why.includes("kind is unknown") ? "this kernel has no netem (module sch_netem)" : why;
  }
}

export const runTc = (args: readonly string[]): Promise<string> =>
  runSystemTool(findExecutable("tc") ?? "tc", args);

const listDisciplines = async () => parseDisciplines(await runTc(["-j", "qdisc", "show"]));

async function findDevice(address: string): Promise<string> {
  const routes = await runSystemTool(findExecutable("ip") ?? "ip", ["-j", "route", "get", address]);
  // The output of ip is trusted to have this form.
  const [route] = JSON.parse(routes) as readonly { readonly dev: string }[];
  if (route === undefined) throw new Error(`no route to ${address}`);
  return route.dev;
}

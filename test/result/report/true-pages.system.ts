/** Follows the pages of real result directories in a browser, and holds their figures against the histories. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { History } from "../../../checker/history/operation.js";
import { inspectRun, runTest } from "../../../src/library/run.js";
import { updateIndex } from "../../../src/result/directory/update-index.js";
import { type ReportInput, renderReport } from "../../../src/result/report/report.js";
import { askKvtest } from "../../cli/resident.js";
import { type Browser, findFaults, hasNoBrowser, openBrowser } from "./browser.js";
import { begin, end, read, recordRun, WALK, write } from "./failed-walk.js";

const SIMULATED = { database: "reference", simulate: true, seed: 1, nodes: 3 } as const;

/** The reads that missed a write, in a history whose values are unique. It shares no code with the checker. */
function listStaleReads({ operations }: History): readonly number[] {
  const writes = operations.filter(({ f, type }) => f === "write" && type !== "fail");
  const endOf = (op?: (typeof writes)[number]): number => {
    if (op === undefined) return -1;
    return op.type === "ok" ? op.completed! : Infinity;
  };
  return operations
    .filter(({ f, type }) => f === "read" && type === "ok")
    .filter(({ key, result, invoked }) => {
      const own = writes.filter((op) => op.key === key);
      const source = endOf(own.find(({ value }) => value === result));
      return own.some((op) => source < op.invoked && endOf(op) < invoked);
    })
    .map(({ invoked }) => invoked);
}

describe.skipIf(hasNoBrowser)("the pages", { concurrent: false }, () => {
  let browser: Browser;
  let page: Page;
  let out: string;
  let stale: {
    readonly report: string;
    readonly history: History;
    readonly reads: readonly number[];
  };
  let limit: string;

  const open = async (file: string, { hash = "", width = 1280 } = {}): Promise<void> => {
    await page.goto("about:blank");
    await page.setViewportSize({ width, height: 900 });
    await page.goto(pathToFileURL(file).href + hash);
    if (file.endsWith("report.html")) await page.waitForSelector("html[data-timeline=drawn]");
  };
  const openInput = async (input: ReportInput): Promise<void> => {
    writeFileSync(join(browser.dir, "report.html"), await renderReport(input));
    await open(join(browser.dir, "report.html"));
  };
  const textOf = (selector: string): Promise<string> => page.locator(selector).first().innerText();
  const countIn = async (selector: string, pattern = /[\d,]+/): Promise<number> =>
    Number(pattern.exec(await textOf(selector))![0].replaceAll(",", ""));
  const listLinks = (selector = "a"): Promise<readonly string[]> =>
    page.evaluate(
      `[...document.querySelectorAll('${selector}')].map(({ href }) => href.split("#")[0])`,
    );
  const findDeadLinks = async (): Promise<readonly string[]> =>
    (await listLinks("a[href]:not(svg a)")).filter((href) => !existsSync(fileURLToPath(href)));

  beforeAll(async () => {
    browser = await openBrowser();
    ({ page } = await browser.open(pathToFileURL(`${browser.dir}/`).href));
    out = join(browser.dir, "runs");

    const weak = {
      workload: "unique-register",
      writeQuorum: 0,
      readFrom: "any",
      replicationDelay: "200ms",
    } as const;
    const { dir } = await runTest(
      {
        ...SIMULATED,
        ...weak,
        nemesis: ["partition"],
        rate: 1000,
        timeLimit: "4s",
        expect: "linearizable",
        set: { "workload.cas": false },
      },
      { out },
    );
    const { history } = await inspectRun(dir);
    stale = { report: join(dir, "report.html"), history, reads: listStaleReads(history) };

    const faults = "at 500ms pause n1 for 1500ms";
    const slow = await runTest(
      { ...SIMULATED, seed: 77, faults, timeLimit: "3s", expect: ["p99 < 1ms", "outage < 10ms"] },
      { out },
    );
    limit = join(slow.dir, "report.html");
    await runTest(
      {
        ...SIMULATED,
        seed: 7,
        mode: "raft",
        workload: "list-append",
        nemesis: [],
        timeLimit: "1s",
      },
      { out },
    );
  });
  afterAll(() => browser.close());

  test("a violation has the lines of the nodes around it, an operation those of each node, and both link to the logs", async () => {
    await open(stale.report);
    expect(await textOf(".trace")).toMatch(/n\d\.log:\d+\s+read \w+: returns/);
    expect(await listLinks("#example .log-links a")).toHaveLength(3);

    const read = stale.history.operations.find(({ invoked }) => invoked === stale.reads[0])!;
    await open(stale.report, { hash: `#op=${read.invoked}` });
    expect(await page.locator(".logs h3").allInnerTexts()).toHaveLength(3);
    expect(await textOf(".logs ol")).toContain(
      `read ${read.key}: returns ${JSON.stringify(read.result)}`,
    );
    expect(await findDeadLinks()).toEqual([]);
    expect(await findFaults(page, { within: "#panel" })).toEqual([]);
  });

  test("the timeline counts every stale read and every operation of the history, in any range", async () => {
    const { report, history, reads } = stale;
    expect(reads.length).toBeGreaterThan(1000);
    await open(report);
    expect(await countIn("#head-stale")).toBe(reads.length);
    expect(await countIn("#head-operations")).toBe(history.operations.length);

    const all = history.operations.filter(({ f, type }) => f === "read" && type === "ok");
    const share = (some: typeof all): number =>
      Math.round((100 * some.filter(({ node }) => node === "n2").length) / some.length);
    const shares = await page.locator(".share", { hasText: "from n2" }).innerText();
    expect(shares.match(/\d+(?= %)/g)!.map(Number)).toEqual([
      share(all.filter(({ invoked }) => reads.includes(invoked))),
      share(all),
    ]);

    await open(report, { hash: "#node=n2" });
    expect(await countIn("#head-stale")).toBe(
      all.filter(({ node, invoked }) => node === "n2" && reads.includes(invoked)).length,
    );
    await page.getByRole("button", { name: "Violation", exact: true }).click();
    await page.keyboard.press("Escape");
    await expect.poll(() => textOf("#head-stale")).not.toContain("none");
  });

  test("a key and a button go through all violations, wherever the focus is", async () => {
    await open(stale.report);
    expect(await countIn("#pager", /(?<=of )[\d,]+/)).toBeGreaterThanOrEqual(stale.reads.length);

    await page.getByRole("tab", { name: "Setup" }).click();
    await page.keyboard.press("p");
    expect(await page.evaluate("location.hash")).toContain(`op=${stale.reads.at(-1)}`);
    expect(await textOf("#details")).toContain("overwritten");
    await page.keyboard.press("n");
    await page.getByLabel("Next violation").click();
    expect(await countIn("#pager")).toBe(2);
  });

  test("the report of a walk has a row for each fault, with the requests that it had", async () => {
    const ids = Array.from({ length: 14 }, (_, i) => `kill ${i}`);
    const steps = ids
      .map((id, i) => [begin(id, { nodes: ["n3"] }), write("n1", "x", i), end(id)])
      .flat();
    await openInput(recordRun([WALK, ...steps, read("n2", "x", 0)]));

    expect(await page.locator("#trials [data-label=requests]").allInnerTexts()).toEqual([
      "15",
      ...ids.map(() => "1"),
    ]);
    for (const text of await page
      .locator('#trials [data-label="downtime of writes"]')
      .allInnerTexts()) {
      expect(text).toMatch(/(\d+) of \1 succeeded/);
    }
  });

  test("a missed limit shows its operations, and Violation zooms to them", async () => {
    await open(limit);
    for (const title of ["The slowest operations", "Requests that were not served"]) {
      expect(await textOf("#example-title")).toBe(title);
      expect(await page.locator("#picture svg [data-operation]").count()).toBeGreaterThan(0);
      await page.getByRole("button", { name: "Violation", exact: true }).click();
      expect(Number(/t=([\d.]+)/.exec(await page.evaluate("location.hash"))![1])).toBeGreaterThan(
        0.1,
      );
      await page.keyboard.press("n");
    }
  });

  test("data that was changed before the first trial is shown by its requests and replies", async () => {
    const changed = [
      {
        what: "spaces",
        why: '" a" came back as "a"',
        exchanges: ["n1 < PUT /x  a", "n1 > 200 <img>"],
      },
    ];
    await openInput(recordRun([WALK, write("n1", "x", 1), read("n1", "x", 1)], [], { changed }));
    expect(await textOf("#picture")).toContain("n1 < PUT /x  a\nn1 > 200 <img>");

    await page.getByRole("button", { name: "Violation", exact: true }).click();
    expect(await textOf("#range")).toContain("whole run");
  });

  test("a page explains the operations that were not sent, and the rows of replaced clients", async () => {
    await open(limit);
    expect(await textOf("#performance .service")).toMatch(/Not sent: .* percentiles/);
    expect(await textOf("#timeline")).toMatch(/The 10 clients had \d+ numbers/);
  });

  test("a report links to the index and has its date, and a run without a page has no link", async () => {
    mkdirSync(join(out, "killed"));
    writeFileSync(join(out, "killed/config.json"), "{}");
    updateIndex(out, { warning: expect.unreachable });

    await open(limit);
    expect(await textOf(".top time")).toMatch(/^\d{4}-\d\d-\d\d/);
    await page.getByRole("link", { name: "all runs" }).click();
    await page.getByText("No report").waitFor();
    expect(await findDeadLinks()).toEqual([]);
    expect((await listLinks()).filter((href) => href.includes("killed"))).toEqual([]);
  });

  test("with the keyboard alone, the focus and the view stay", async () => {
    await open(stale.report, { hash: "#t=1-2&tab=operations" });
    const focused = (): Promise<string> =>
      page.evaluate("document.activeElement.id || document.activeElement.textContent");

    await page.getByRole("button", { name: "Nodes", exact: true }).press("Enter");
    expect(await focused()).toBe("Nodes");

    const hash = await page.evaluate("location.hash");
    await page.locator(".skip").press("Enter");
    expect([await focused(), await page.evaluate("location.hash")]).toEqual(["plot", hash]);

    await page.locator("#details td button").first().press("Enter");
    expect(await focused()).toBe("details");
    await page.getByRole("button", { name: "Back" }).press("Enter");
    expect(await textOf("[aria-selected=true]")).toBe("Operations");
    expect(await textOf("#details h2")).toContain("in view");
  });

  test("Copied goes away, also after two clicks", async () => {
    await open(limit);
    const button = page.locator("[data-copy=link]");
    await button.click();
    await expect.poll(() => button.innerText()).not.toBe("Copy link");
    await button.click();
    expect(await button.getAttribute("data-label")).toBe("Copy link");
    await expect.poll(() => button.innerText(), { timeout: 60_000 }).toBe("Copy link");
  });

  test("the search of the index finds a verdict, a workload and a seed, and survives a reload", async () => {
    await open(join(out, "index.html"));
    const search = async (text: string): Promise<readonly string[]> => {
      await page.getByRole("searchbox").fill(text);
      return listSeeds();
    };
    const listSeeds = async (): Promise<readonly string[]> =>
      ((await textOf("[aria-label=Runs]")).match(/(?<=seed )\d+/g) ?? []).toSorted();

    expect(await search("failed")).toEqual(["1", "77"]);
    expect(await search("register")).toEqual(["77"]);
    expect(await search("list-append")).toEqual(["7"]);
    expect(await search("seed 7")).toEqual(["7"]);
    await page.reload();
    await expect.poll(listSeeds).toEqual(["7"]);
  });

  test("at 400 pixels, a report has its workload, its values and the names of its bands", async () => {
    await open(stale.report, { width: 400 });
    expect(await textOf(".top")).toMatch(/unique-register .* partition/);
    expect(await page.locator(".in-full li:visible").count()).toBeGreaterThan(1);

    await page.waitForSelector("#plots[data-range]");
    const names = (await textOf("#plots-names")) + (await textOf("#plots-names-key"));
    for (const name of await page.locator("#trials tbody th").allInnerTexts()) {
      expect(names).toContain(name.replace(/ \(.*|, \d+ times/, ""));
    }
  });

  test("a simulated run is not advised to add clock faults", () => {
    expect(readFileSync(join(out, "latest/report.html"), "utf8")).toMatch(
      /a simulation does not have them:<\/p><ul class="items"><li>clock faults/,
    );
  });

  test("the page of a sweep has the words of the terminal, and links with its reports both ways", async () => {
    const flags =
      "--simulate --seed 1 --mode quorum --nodes 3 --read-quorum 1,2 --write-quorum 1,2 --nemesis none --time-limit 1 --for 3s".split(
        " ",
      );
    const { stdout } = await askKvtest(["sweep", ...flags, "--out", out]);
    const file = /\S+sweep\.html/.exec(stdout)![0];
    await open(file);

    const cells = await page.locator(".grid td:has(dl)").allInnerTexts();
    expect(cells).toHaveLength(4);
    for (const cell of cells) {
      expect(cell).toMatch(/expected[^]*linearizable[^]*lost writes[^]*not tested/);
    }
    const details = await page
      .locator("#settings ~ * details dt:text-is('linearizable') + dd")
      .allTextContents();
    const answers = await page.locator("td[data-label=Linearizable]").allInnerTexts();
    expect(details.filter((text) => text.includes(": ")).map((text) => text.split(":")[0])).toEqual(
      answers.map((text) => text.trim()),
    );
    expect(await findDeadLinks()).toEqual([]);

    await page.locator("td a").first().click();
    await page.getByRole("link", { name: "sweep", exact: true }).waitFor();
    expect(await findDeadLinks()).toEqual([]);
  });
});

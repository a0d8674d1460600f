/** Uses the pages as a reader does, and looks at what is then on the screen. */

import { readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runTest } from "../../../src/library/run.js";
import { html } from "../../../src/result/report/chart/html.js";
import { renderCoverageOfRuns } from "../../../src/result/report/coverage-section.js";
import { renderDocument } from "../../../src/result/report/document.js";
import { type ReportInput, renderReport } from "../../../src/result/report/report.js";
import { askKvtest } from "../../cli/resident.js";
import { type Browser, findFaults, hasNoBrowser, openBrowser } from "./browser.js";
import { end, isolate, mark, read, recordRun, WALK, write } from "./failed-walk.js";

const HEIGHT = 900;

/** Its followers answer reads, and a new leader lacks what the old one has acknowledged. */
const SUITE = `database: reference
tests:
  - name: two defects
    expect: [linearizable, durable]
    run:
      { simulate: true, seed: 1, nodes: 3, write-quorum: 0, read-from: any, replication-delay: 200ms,
        workload: unique-register, rate: 100, time-limit: 4s, set: { workload.keys: 50, failover: naive },
        faults: "at 1s isolate n1 for 4s" }
`;

/** A walk whose proof ends after a hundred other writes. */
const createLongWalk = (): ReportInput =>
  recordRun([
    [WALK, mark("status", { node: "n3", fields: { role: "<img>" } }), write("n1", "v0", 1)],
    isolate("partition 1", "n1"),
    ...Array.from({ length: 100 }, (_, i) => write("n2", `v${i + 1}`, i)),
    [mark("status", { node: "n3", fields: { role: "leader" } }), end("partition 1")],
    [mark("reverted"), read("n3", "v0", null)],
  ]);

describe.skipIf(hasNoBrowser)("a reader", { concurrent: false }, () => {
  let browser: Browser;
  let page: Page;
  let out: string;
  let report: string;
  let suite: string;
  let sweep: string;

  const open = async (file: string, width = 1280): Promise<void> => {
    await page.goto("about:blank");
    await page.setViewportSize({ width, height: HEIGHT });
    await page.goto(pathToFileURL(file).href);
    if (file.endsWith("report.html")) await page.waitForSelector("html[data-timeline=drawn]");
  };
  const openInput = async (input: ReportInput, width?: number): Promise<void> => {
    writeFileSync(join(browser.dir, "report.html"), await renderReport(input));
    await open(join(browser.dir, "report.html"), width);
  };
  const textOf = (selector: string): Promise<string> => page.locator(selector).first().innerText();
  const isWithin = async (part: Locator, frame?: Locator): Promise<boolean> => {
    const { x, y, width, height } = (await part.boundingBox())!;
    const outer = (await frame?.boundingBox()) ?? { x: 0, y: 0, ...page.viewportSize()! };
    const fitsAcross = x >= outer.x - 1 && x + width <= outer.x + outer.width + 1;
    return fitsAcross && y >= outer.y - 1 && y + height <= outer.y + outer.height + 1;
  };

  beforeAll(async () => {
    browser = await openBrowser();
    ({ page } = await browser.open(pathToFileURL(`${browser.dir}/`).href));
    out = join(browser.dir, "runs");

    const weak = {
      writeQuorum: 0,
      readFrom: "any",
      nemesis: "partition",
      timeLimit: "5s",
    } as const;
    const { dir } = await runTest(
      { database: "reference", simulate: true, seed: 1, ...weak },
      { out },
    );
    report = join(dir, "report.html");

    writeFileSync(join(browser.dir, "suite.yaml"), SUITE);
    await askKvtest(["ci", join(browser.dir, "suite.yaml"), "--out", out]);
    const flags = "--db reference --mode quorum --replication-delay 5..40 --simulate --seed 1";
    await askKvtest(["sweep", ...flags.split(" "), "--out", out]);

    const locate = (kind: string): string =>
      join(out, readdirSync(out).find((name) => name.includes(`-${kind}`))!, `${kind}.html`);
    suite = locate("suite");
    sweep = locate("sweep");
  }, 600_000);
  afterAll(() => browser.close());

  test("learns why there are more rows than clients", async () => {
    const load = { clients: 1, threads: 4 };
    const run = recordRun([WALK, write("n1", "v0", 1), read("n2", "v0", null)], [], { load });
    await openInput({ ...run, config: { ...run.config!, concurrency: 1 } });

    expect(await textOf("#timeline")).toContain("While a client waits for a reply");
    expect(await textOf("#timeline")).not.toContain("outcome is unknown");
  });

  test("finds a run in the index by its time, its defect or its path", async () => {
    await open(join(out, "index.html"));
    const id = basename(dirname(suite));
    for (const text of [id.split("-")[1]!, "lost-writes", `runs/${id}`, ` ${suite} `]) {
      await page.getByRole("searchbox").fill(text);
      expect(await textOf("[aria-label=Runs]"), text).toContain(id);
    }
    expect(await textOf("output")).toBe("1 of 3");
  });

  test("reads the same three verdicts in every row of the index", async () => {
    await open(join(out, "index.html"));
    const titles = await page.locator("[aria-label=Runs] [data-words]").allInnerTexts();
    expect(titles.map((title) => title.split(":")[0]!).toSorted()).toEqual([
      "Invalid",
      "Invalid",
      "Valid",
    ]);
  });

  test("gets the proof of the defect whose report was opened, although one cluster has two", async () => {
    for (const place of [0, 1]) {
      await open(suite);
      const defect = page.locator(".finding").nth(place);
      const title = (await defect.locator("h2, h3").innerText()).replace(/^\w\. /, "");
      await defect.getByRole("link", { name: "Open the report" }).click();
      await page.waitForSelector("html[data-timeline=drawn]");
      expect(await textOf("#verdict [aria-current=true]")).toContain(title);
    }
  });

  test.each([1280, 400])("sees the timeline after Zoom to it, at %i pixels", async (width) => {
    await open(report, width);
    await page.locator("#picture .bar").last().click();
    await page.getByRole("button", { name: "Zoom to it" }).click();
    expect(await isWithin(page.locator("#heads [data-client]").last())).toBe(true);
  });

  test("sees the next violation, although a filter had hidden it", async () => {
    await open(report);
    await page.evaluate('location.hash = "key=none"');
    await page.getByRole("button", { name: /^Remove the filter/ }).waitFor();
    await page.keyboard.press("n");

    expect(await textOf("#filters")).toBe("");
    await expect.poll(() => textOf("#head-stale")).toMatch(/^[1-9]/);
  });

  test.each([1280, 400])("finds the proof of a long walk in view, at %i pixels", async (width) => {
    await openInput(createLongWalk(), width);
    const answer = page.locator(".story td", { hasText: "n3 returns v0 = nil." });
    expect(await isWithin(answer, page.locator(".story > div"))).toBe(true);
    expect(await answer.innerText()).toMatch(/open for 200.ms/);
  });

  test("sees what has changed in the status of a node, in its lane and as text", async () => {
    await openInput(createLongWalk());
    const cell = page.locator(".story td", { hasText: "status role: <img> → leader" });
    const head = page.getByRole("columnheader", { name: "n3" });
    expect((await cell.boundingBox())!.x).toBeCloseTo((await head.boundingBox())!.x, 0);
    expect(await page.locator("img").count()).toBe(0);
  });

  test("sees the focus at every stop of the tab key, and opens an operation of the proof with it", async () => {
    await open(report);
    const describeFocus = `(({ outlineStyle }, { outerHTML }) => outlineStyle + " " + outerHTML.slice(0, 80))(
      getComputedStyle(document.activeElement), document.activeElement)`;
    const stops: string[] = [];
    do {
      await page.keyboard.press("Tab");
      stops.push(await page.evaluate<string>(describeFocus));
    } while (!stops.at(-1)!.includes("<body"));

    expect(stops.slice(0, -1).filter((stop) => stop.startsWith("none"))).toEqual([]);
    expect(stops.filter((stop) => stop.includes('class="bar ')).length).toBeGreaterThan(1);

    await page.locator("#picture .bar").last().focus();
    await page.keyboard.press("Enter");
    expect(await textOf("#details")).toContain("Took");
    expect(await textOf("#details")).toContain("Shaded lines are from that time");
  });

  test("at 400 pixels has the last rows above the sheet, every trial, and whole values", async () => {
    await open(report, 400);
    expect(await page.locator("#picture .bar").allTextContents()).not.toContainEqual(
      expect.stringContaining("…"),
    );
    expect(await isWithin(page.locator("#trials table"), page.locator("#trials .scroll"))).toBe(
      true,
    );

    await page.locator("#plot").focus();
    await page.keyboard.press("Enter");
    const row = (await page.locator("#heads [data-client]").last().boundingBox())!;
    expect(row.y + row.height).toBeLessThanOrEqual((await page.locator("#panel").boundingBox())!.y);
  });

  test("at 400 pixels sees the value of a read that found nothing", async () => {
    await openInput(recordRun([WALK, write("n1", "v0", 1), read("n2", "v0", null)]), 400);
    expect(await page.locator("#picture .bar").last().textContent()).toMatch(/nil$/);
  });

  test("learns from a sweep which fact has decided, and what the setting does not give", async () => {
    await open(sweep);
    const text = await textOf(".because");
    expect(text).toMatch(
      /that guarantee fresh reads and durable writes, it is the only one that was seen to survive 1 node down/,
    );
    expect(text).toContain("It is not linearizable");
  });

  test("at 400 pixels finds the recommended setting first in the grid, with its name", async () => {
    await open(sweep, 400);
    await page.evaluate('document.getElementById("grid").scrollIntoView()');
    expect(await isWithin(page.locator(".grid .framed"))).toBe(true);
    expect(await textOf(".grid .framed")).toContain("R=2 W=2");
    expect(await findFaults(page)).toEqual([]);
  });

  test("learns why a gate has timed no failover and no restart", async () => {
    const served = {
      id: "all-served",
      name: "served",
      count: 3,
      obstacle: null,
      trials: [],
    } as const;
    const reached = { situations: [served], totals: { outages: 3, restarts: 0, holds: 0 } };
    const body = await renderCoverageOfRuns(
      { id: "a", reached, untested: [] },
      (title) => html`<h2>${title}</h2>`,
    );
    writeFileSync(join(browser.dir, "coverage.html"), renderDocument({ title: "gate", body }));
    await open(join(browser.dir, "coverage.html"));

    expect(await textOf("body")).toMatch(
      /No failover was timed: .* in 3 outages, but had not failed it first/,
    );
    expect(await textOf("body")).toContain("No restart was timed: no node was killed.");
  });
});

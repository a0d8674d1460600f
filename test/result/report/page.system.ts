/** Tests the report in a browser, opened from disk and without a network. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type ReportInput, renderReport } from "../../../src/result/report/report.js";
import { type Browser, findFaults, hasNoBrowser, openBrowser } from "./browser.js";
import { failedWalk } from "./failed-walk.js";
import { overdrawnRun } from "./own-model.js";
import * as samples from "./sample-runs.js";
import { STALE_FOLLOWERS, simulateRun } from "./simulated-run.js";
import { brokenRun, hostileTransactions, manyRun, ringRun } from "./transactions.js";
import { hostileSet, WORKLOADS } from "./workloads.js";

test("CI has a browser for these tests", () => {
  if (process.env["CI"] !== undefined) {
    expect(hasNoBrowser, "chromium is not installed").toBe(false);
  }
});

interface Opened {
  readonly page: Page;
  /** Messages on the console, and requests to other files than the page. */
  readonly complaints: string[];
}

// Code for the page is a string, because the tests are compiled without the types of the DOM.
const paintedPixels = (page: Page, selector: string): Promise<number> =>
  page.evaluate(`(() => {
    const canvas = document.querySelector(${JSON.stringify(selector)});
    const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
    let seen = 0;
    for (let i = 3; i < data.length; i += 4) if (data[i] !== 0) seen++;
    return seen;
  })()`);
const pictureOf = (page: Page): Promise<string> =>
  page.evaluate('document.getElementById("plot").toDataURL()');
const sizeOf = (page: Page): Promise<readonly [number, number]> =>
  page.evaluate("[document.documentElement.scrollWidth, document.documentElement.scrollHeight]");
// `page.url()` may lag behind the page.
const address = async (page: Page): Promise<URLSearchParams> =>
  new URLSearchParams(await page.evaluate<string>("location.hash.slice(1)"));

describe.skipIf(hasNoBrowser)("in a browser", () => {
  let browser: Browser;
  /** All tests share it, because opening a page takes longer than most of them. */
  let shared: Opened;
  let staleFollowers: ReportInput;

  beforeAll(async () => {
    browser = await openBrowser();
    shared = await browser.open(pathToFileURL(`${browser.dir}/`).href);
    staleFollowers = await simulateRun(browser.dir, STALE_FOLLOWERS);
  });
  afterAll(() => browser.close());

  const open = async (name: string, input: ReportInput, hash = ""): Promise<Opened> => {
    const { page, complaints } = shared;
    const file = join(browser.dir, `${name}.html`);
    writeFileSync(file, await renderReport(input));
    await page.goto("about:blank");
    complaints.length = 0;
    await page.emulateMedia({ colorScheme: "light" });
    await page.setViewportSize({ width: 1280, height: 900 });
    await page.goto(pathToFileURL(file).href + hash);
    await page.waitForSelector("html[data-timeline=drawn]");
    return shared;
  };

  const kinds: readonly (readonly [string, () => ReportInput])[] = [
    ["invalid", samples.invalidRun],
    ["valid", samples.validRun],
    ["unknown", samples.unknownRun],
    ["empty", samples.emptyRun],
    ["foreign", samples.foreignRun],
    ["hostile", samples.hostileRun],
    ["write-skew", () => brokenRun("G2-item")],
    ["many-anomalies", manyRun],
    ["ring", () => ringRun(40)],
    ["hostile-transactions", hostileTransactions],
    ["hostile-set", hostileSet],
    ["own-model", overdrawnRun],
    ...Object.entries(WORKLOADS),
  ];
  for (const [name, input] of kinds) {
    test(`${name}: nothing overflows at 1280 or 400, and the console is empty`, async () => {
      const { page, complaints } = await open(name, input());
      expect((await sizeOf(page))[0]).toBe(1280);
      if (name !== "empty") await page.waitForSelector("#plots[data-range]");
      expect(await paintedPixels(page, "#plot")).toBeGreaterThan(500);
      for (const tab of await page.getByRole("tab").all()) await tab.dispatchEvent("click");
      await page.setViewportSize({ width: 400, height: 900 });
      await expect.poll(async () => (await sizeOf(page))[0]).toBeLessThanOrEqual(400);
      expect(await page.locator("img").count()).toBe(0);
      expect(complaints).toEqual([]);
    });
  }

  test("a walk has its requests and log lines in the lanes of their nodes, in the order of time", async () => {
    const { page, complaints } = await open("lanes", failedWalk());
    const story = page.locator(".story");

    let above = 0;
    for (const [lane, text] of [
      ["n2", "n2 acknowledges v4 = 7."],
      ["n1", "Links stop after 2 messages (n1→n3, n3→n1)."],
      ["n1", "<img> truncates runv4"],
      ["n3", "n3 returns v4 = nil."],
    ] as const) {
      const head = (await story.getByRole("columnheader", { name: lane }).boundingBox())!;
      const cell = (await story.locator("td", { hasText: text }).boundingBox())!;
      expect(cell.x, text).toBeCloseTo(head.x, 0);
      expect(cell.y, text).toBeGreaterThan(above);
      above = cell.y;
    }
    expect(await story.locator(".away").allInnerTexts()).toContain("n1 leaves v2 = 2 open.");
    expect(await story.locator(".away", { hasText: "v4 = 7" }).count()).toBe(0);
    expect(await page.locator(".story-steps li").count()).toBe(12);

    const failed = story.getByText("At n3, v5 = 5 fails.");
    expect(await failed.isVisible()).toBe(false);
    await story.getByRole("checkbox").check();
    await failed.click();
    await expect.poll(() => page.locator("#details h2").first().innerText()).toBe("v5: write 5");

    await page.setViewportSize({ width: 400, height: 900 });
    await expect.poll(async () => (await sizeOf(page))[0]).toBeLessThanOrEqual(400);
    expect(complaints).toEqual([]);
  });

  test("at 400 pixels, the table of trials breaks no word", async () => {
    const { page } = await open("narrow", staleFollowers);
    await page.setViewportSize({ width: 400, height: 900 });
    const broken = await page.evaluate(`(() => {
      const texts = document.createTreeWalker(document.querySelector("#trials table"), NodeFilter.SHOW_TEXT);
      const broken = [];
      while (texts.nextNode()) {
        for (const word of texts.currentNode.data.matchAll(/\\w+/g)) {
          const range = new Range();
          range.setStart(texts.currentNode, word.index);
          range.setEnd(texts.currentNode, word.index + word[0].length);
          if (range.getClientRects().length > 1) broken.push(word[0]);
        }
      }
      return broken;
    })()`);
    expect(broken).toEqual([]);
  });

  test("a valid run has its database in the heading and its latency on the first screen", async () => {
    const { page } = await open("first", samples.validRun());
    expect(await page.locator("#subject").innerText()).toMatchInlineSnapshot(
      `"kvtest's own reference store, leader mode 5 nodes · leader n1 · a write waits for 2 of 4 followers · reads from the leader · replication delayed by 0.1 to 1000 ms"`,
    );
    const { y, height } = (await page.locator("#read-latency").boundingBox())!;
    expect(y + height).toBeLessThan(900);
  });

  test("an invalid run has its scorecard, its counterexample and its latency on the first screen", async () => {
    const { page } = await open("first-invalid", staleFollowers);
    await page.waitForSelector("#plots[data-range]");

    for (const part of ["h1", "#scorecard", "#picture", "#read-latency"]) {
      const { y, height } = (await page.locator(part).boundingBox())!;
      expect(y + height, part).toBeLessThan(900);
    }
  });

  test("the plots and the timeline name their bands after the trials, and no text has the id of a fault", async () => {
    const { page } = await open("names", staleFollowers);
    await page.waitForSelector("#plots[data-range]");

    for (const names of ["#plots-names span", "#lanes-names span"]) {
      expect(await page.locator(names).allInnerTexts()).toEqual([
        "no fault",
        "leader isolated",
        "one follower isolated",
      ]);
    }
    expect(await page.locator("#report").innerText()).not.toMatch(/\bf\d+\b/);
  });

  test("the lanes have the same height in every window, and each client a row with its name", async () => {
    const { page } = await open("heights", samples.invalidRun());
    const { height } = (await page.locator("#lanes").boundingBox())!;
    const names = await page.locator("#heads [data-client]").allInnerTexts();
    expect(names.slice(0, 3)).toEqual(["client 0", "client 1", "client 2"]);
    for (const size of [
      { width: 1280, height: 500 },
      { width: 1920, height: 2000 },
    ]) {
      await page.setViewportSize(size);
      await page.reload();
      await page.waitForSelector("html[data-timeline=drawn]");
      expect((await page.locator("#lanes").boundingBox())!.height).toBe(height);
    }
  });

  test("the lane of a node says what it was, and the legend lists that", async () => {
    const input = samples.validRun();
    const leader = {
      index: 0,
      time: 0,
      process: "nemesis",
      type: "info",
      f: "leader",
      phase: "run",
      value: "n2",
    } as const;
    const { page } = await open(
      "nodes",
      { ...input, history: { ...input.history, run: [leader] } },
      "#t=0.5-1",
    );
    await page.locator("#plot").scrollIntoViewIfNeeded();
    const row = (await page.locator('#heads [data-node="n2"]').boundingBox())!;
    await page.mouse.move(row.x + 300, row.y + 5);
    await expect
      .poll(() => page.locator("#tip").innerText())
      .toMatch(/^n2 leader, .*as the database reported it/);
    expect(await page.locator("#legend").innerText()).toMatch(/Nodes\s+leader/);
  });

  test("a user's model is shown with its longest order, the states, and what does not fit", async () => {
    const { page } = await open("order", overdrawnRun());
    const rows = await page.locator("#picture tbody tr").allInnerTexts();
    expect(rows.slice(-2)).toMatchInlineSnapshot(`
      [
        "61	client 0's withdraw of 70 succeeded	{"balance":50}",
        "✕	client 1's withdraw of 80 succeeded	the model rejects it in that state",
      ]
    `);
    expect(await page.locator("#picture .step").allTextContents()).toEqual([
      "56",
      "57",
      "58",
      "59",
      "60",
      "61",
      "✕",
    ]);
  });

  test("a selected time range is stored in the address and restored by a reload", async () => {
    const { page } = await open("range", samples.invalidRun());
    await page.locator("#plot").scrollIntoViewIfNeeded();
    const box = (await page.locator("#plot").boundingBox())!;
    await page.mouse.move(box.x + 100, box.y + 200);
    await page.mouse.down();
    await page.mouse.move(box.x + 300, box.y + 200);
    await page.mouse.up();
    await expect.poll(async () => (await address(page)).get("t")).toMatch(/^\d+\.\d+-\d+\.\d+$/);
    const shown = await page.locator("#range").innerText();
    await page.reload();
    await page.waitForSelector("html[data-timeline=drawn]");
    expect(await page.locator("#range").innerText()).toBe(shown);
    await page.getByRole("button", { name: "Whole run" }).first().click();
    expect((await address(page)).has("t")).toBe(false);
  });

  test("clicking a client in the explanation filters the timeline, and the filter can be removed", async () => {
    const { page } = await open("filter", samples.invalidRun());
    const all = await page.locator("#head-operations").innerText();
    await page.locator("#verdict button[data-client]").first().click();
    expect((await address(page)).has("client")).toBe(true);
    await expect.poll(() => page.locator("#head-operations").innerText()).toMatch(/of/);
    await page.getByRole("button", { name: /^Remove the filter/ }).click();
    await expect.poll(() => page.locator("#head-operations").innerText()).toBe(all);
  });

  test("clicking an operation in the diagram opens its details, and Back and Escape close them", async () => {
    const { page } = await open("select", samples.invalidRun());
    const bar = page.locator("#picture .bar").first();
    const event = await bar.getAttribute("data-operation");
    await bar.click();
    expect((await address(page)).get("op")).toBe(event);
    expect(await page.locator("#details").innerText()).toContain(`#${Number(event)}`);
    await page.getByRole("button", { name: "← Back" }).click();
    expect((await address(page)).has("op")).toBe(false);
    await bar.click();
    await page.keyboard.press("Escape");
    expect((await address(page)).has("op")).toBe(false);
  });

  test("a link to the invocation or completion of an operation opens it", async () => {
    const input = samples.invalidRun();
    const { invoked, completed } = input.history.operations.find(
      (op) => op.type === "ok" && op.f === "write",
    )!;
    for (const event of [invoked, completed]) {
      const { page } = await open(`link-${event}`, input, `#op-${event}`);
      expect(await page.locator("#details").innerText()).toContain(`#${invoked}`);
    }
  });

  test("Next violation changes the marked finding, the picture and the time range", async () => {
    const { page } = await open("pager", manyRun());
    const before = await page.locator("#picture").innerHTML();
    await page.getByRole("button", { name: "Next violation" }).click();
    expect(await page.locator("#picture").innerHTML()).not.toBe(before);
    const marked = page.locator("#verdict [aria-current=true]");
    expect(await marked.getAttribute("data-violation")).toBe("1");
    expect((await address(page)).get("violation")).toBe("2");
    expect((await address(page)).has("t")).toBe(true);
  });

  test("the timeline works with the keyboard alone", async () => {
    const { page } = await open("keys", samples.invalidRun());
    await page.locator("#plot").focus();
    await page.keyboard.press("+");
    expect((await address(page)).has("t")).toBe(true);
    await page.keyboard.press("Enter");
    const first = (await address(page)).get("op");
    expect(first).not.toBeNull();
    await page.keyboard.press("ArrowRight");
    expect((await address(page)).get("op")).not.toBe(first);
    await page.keyboard.press("d");
    expect((await address(page)).get("rows")).toBe("node");
    await page.keyboard.press("0");
    expect((await address(page)).has("t")).toBe(false);
  });

  test("clicking a fault opens its details", async () => {
    const { page } = await open("fault", samples.validRun());
    await page.locator("#trials [data-fault]").first().click();
    expect((await address(page)).get("fault")).toBe("f1");
    expect(await page.locator("#details").innerText()).toContain("Took effect");
  });

  test("the plots of reads and writes have the width of their column, and the range of the timeline", async () => {
    const { page, complaints } = await open("latency", samples.invalidRun(), "#t=2-6");
    await page.waitForSelector('#plots[data-range="2 6"]');
    const { width } = (await page.locator("#plots").boundingBox())!;
    expect(width).toBeGreaterThan(700);
    for (const plot of ["read-latency", "read-throughput", "write-latency", "write-throughput"]) {
      expect((await page.locator(`#${plot} canvas`).boundingBox())?.width).toBeCloseTo(width, -0.5);
      expect(await paintedPixels(page, `#${plot} canvas`)).toBeGreaterThan(9000);
    }
    await page.locator("#read-latency").scrollIntoViewIfNeeded();
    const box = (await page.locator("#read-latency").boundingBox())!;
    // The second quarter of the axis.
    await page.mouse.move(box.x + 48 + (width - 60) / 4, box.y + 50);
    await page.mouse.down();
    await page.mouse.move(box.x + 48 + (width - 60) / 2, box.y + 50);
    await page.mouse.up();
    await page.waitForSelector('#plots[data-range]:not([data-range="2 6"])');
    const range = (await address(page)).get("t")!.split("-").map(Number);
    expect(range).toEqual([expect.closeTo(3, 1), expect.closeTo(4, 1)]);
    expect(complaints).toEqual([]);
  });

  test("the timeline has other colours in dark mode, but not when printed", async () => {
    const { page, complaints } = await open("dark", samples.validRun());
    const light = await pictureOf(page);
    await page.emulateMedia({ colorScheme: "dark" });
    await expect.poll(() => pictureOf(page)).not.toBe(light);
    await page.evaluate('dispatchEvent(new Event("beforeprint"))');
    expect(await pictureOf(page)).toBe(light);
    await page.evaluate('dispatchEvent(new Event("afterprint"))');
    expect(await pictureOf(page)).not.toBe(light);
    expect(complaints).toEqual([]);
  });

  for (const [name, input] of [
    ["invalid", samples.invalidRun],
    ["write skew", () => brokenRun("G2-item")],
    ["valid", samples.validRun],
    ["failed walk", failedWalk],
    ["stale reads in trials", () => staleFollowers],
  ] as const) {
    test(`axe finds no problems on the page of a run with the result ${name}, light or dark`, async () => {
      const { page } = await open("axe", input());
      for (const [i, tab] of (await page.getByRole("tab").all()).entries()) {
        await tab.click();
        // The rest of the page is the same for all tabs.
        const within = i === 0 ? "html" : "#panel";
        expect(await findFaults(page, { within })).toEqual([]);
        // Only the colours differ.
        await page.emulateMedia({ colorScheme: "dark" });
        expect(await findFaults(page, { within, rules: ["color-contrast"] })).toEqual([]);
        await page.emulateMedia({ colorScheme: "light" });
      }
    });
  }
});

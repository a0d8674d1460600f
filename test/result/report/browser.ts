/** Opens pages in Chromium, and records their console messages, errors and requests. */

import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BrowserContext, chromium, type Page } from "playwright-core";

const CHROMIUM = "/usr/bin/chromium";
const FLAGS = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Timeout of every operation. Long, because browsers are slow on a busy machine. */
const TIMEOUT_MS = 120_000;

export const hasNoBrowser = !existsSync(CHROMIUM);
if (hasNoBrowser) console.warn(`${CHROMIUM} is not installed: pages are not tested in a browser`);

export interface Browser {
  /** An empty folder, removed at the end. */
  readonly dir: string;
  /**
   * Opens a page. `complaints` receives its console messages, errors, and requests to other
   * addresses than `home`.
   */
  open(
    home: string,
    options?: { readonly width?: number },
  ): Promise<{ readonly page: Page; readonly complaints: string[] }>;
  close(): Promise<void>;
}

export const openBrowser = async (): Promise<Browser> => {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-browser-"));
  const context: BrowserContext = await chromium.launchPersistentContext(join(dir, "profile"), {
    executablePath: CHROMIUM,
    headless: true,
    args: FLAGS,
    timeout: TIMEOUT_MS,
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  return {
    dir,
    open: async (home, { width = 1280 } = {}) => {
      const page = await context.newPage();
      const complaints: string[] = [];
      page.on("console", (message) => complaints.push(`${message.type()}: ${message.text()}`));
      page.on("pageerror", (error) => complaints.push(`error: ${error.message}`));
      page.on("dialog", (dialog) => complaints.push(`dialog: ${dialog.message()}`));
      page.on("request", (request) => {
        const [url = ""] = request.url().split("#");
        if (home.endsWith("/") ? !url.startsWith(home) : url !== home) {
          complaints.push(`request: ${url}`);
        }
      });
      await page.setViewportSize({ width, height: 900 });
      return { page, complaints };
    },
    close: async () => {
      await context.close();
      rmSync(dir, { recursive: true, force: true });
    },
  };
};

const AXE = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

/**
 * Accessibility problems by all rules, or only of the given ones. `within`: selector of the part of
 * the page to look at. Default: all of it.
 */
export const findFaults = async (
  page: Page,
  { within = "html", rules }: { readonly within?: string; readonly rules?: readonly string[] } = {},
): Promise<readonly string[]> => {
  // The content security policy of the page blocks additional script elements.
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(readFileSync(AXE, "utf8"));
  const options = {
    resultTypes: ["violations"],
    ...(rules === undefined ? {} : { runOnly: rules }),
  };
  return page.evaluate(`axe.run(${JSON.stringify(within)}, ${JSON.stringify(options)}).then(({ violations }) => violations
    .map(({ id, nodes }) => id + ": " + nodes.slice(0, 3).map(({ html, any }) => html.slice(0, 120) + " " + (any[0]?.message ?? "")).join(" | ")))`);
};

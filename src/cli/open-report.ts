/** Opens a page in the user's browser, for `--open`. */

import { relative, resolve } from "node:path";
import { ending, OUTSIDE } from "./inside-container.js";

export async function openReport(file: string): Promise<void> {
  if (OUTSIDE !== null) {
    ending.page = relative(".", file);
    return;
  }

  const { default: open } = await import("open");
  const browser = await open(file.startsWith("http:") ? file : resolve(file));
  browser.on("error", () => process.stderr.write(`kvtest: no browser found to open ${file}\n`));
}

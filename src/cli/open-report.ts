/** Opens a page in the user's browser, for `--open`. */

import { resolve } from "node:path";

export async function openReport(file: string): Promise<void> {
  const { default: open } = await import("open");
  const browser = await open(file.startsWith("http:") ? file : resolve(file));
  browser.on("error", () => process.stderr.write(`kvtest: no browser found to open ${file}\n`));
}

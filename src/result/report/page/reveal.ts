/** Scrolls the page and its boxes, so that the reader sees what a click or a key has changed. */

/** The room that is left between a part and the sheet, in pixels. */
const MARGIN = 8;

/** Scrolls the box with the requests around a counterexample, so that the last request of its proof is in the middle. */
export function revealProof(picture: HTMLElement): void {
  const box = picture.querySelector<HTMLElement>("[role=region]");
  const row = [...(box?.querySelectorAll(".is-proof, .is-request") ?? [])].at(-1);
  if (!box || !row) return;

  const cell = [...row.children].findLast(({ textContent }) => textContent !== "")!;
  const frame = box.getBoundingClientRect();
  const { bottom, right } = cell.getBoundingClientRect();
  box.scrollBy(Math.max(0, right - frame.right), bottom - (frame.top + frame.height / 2));
}

/** On a narrow page, the details of a selection are a sheet at the lower edge. This moves a part above it. */
export function uncover(part: Element): void {
  const panel = document.getElementById("panel")!;
  if (getComputedStyle(panel).position !== "fixed" || panel.contains(part)) return;

  const covered = part.getBoundingClientRect().bottom + MARGIN - panel.getBoundingClientRect().top;
  if (covered > 0) scrollBy(0, covered);
}

export function revealTimeline(): void {
  document.getElementById("timeline")!.scrollIntoView({ block: "nearest" });
  uncover(document.getElementById("lanes")!);
}

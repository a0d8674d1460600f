/**
 * The state of the page: one time range, one filter and one selection. The address of the page
 * contains the whole state, so that a link shows another reader the same view.
 */

export type RowKind = "client" | "node" | "key";
export type Tab = "why" | "checks" | "operations" | "setup";
export const TABS: readonly Tab[] = ["why", "checks", "operations", "setup"];

type Selection =
  | { readonly kind: "operation"; readonly position: number }
  | { readonly kind: "fault"; readonly id: string }
  | { readonly kind: "moment"; readonly seconds: number }
  | null;

export interface View {
  /** The visible range, in seconds since the start of the run. */
  readonly from: number;
  readonly to: number;
  readonly rows: RowKind;
  /** The client, node and key whose operations are shown. An absent field matches everything. */
  readonly only: { readonly client?: string; readonly node?: string; readonly key?: string };
  readonly selected: Selection;
  /** Index into the list of violations. */
  readonly violation: number;
  readonly tab: Tab;
}

/** What is needed of the run to check an address, and to translate between address and view. */
export interface Bounds {
  readonly seconds: number;
  /** The name of the defect of each violation. */
  readonly defects: readonly string[];
  /** Converts between events in the address and positions of operations. */
  readonly find: (event: number) => number | null;
  readonly eventOf: (position: number) => number;
}

/** The shortest range that can be shown, in seconds. */
const RANGE_MIN_SECONDS = 2e-5;

/** Keeps a range within the run. */
export const clampRange = (
  from: number,
  to: number,
  seconds: number,
): { readonly from: number; readonly to: number } => {
  const width = Math.max(RANGE_MIN_SECONDS, Math.min(to - from, seconds));
  const start = Math.max(0, Math.min(from, seconds - width));
  return { from: start, to: start + width };
};

/** Reads the view from the fragment of the address. Whatever is invalid there gets its default. */
export const readAddress = (hash: string, { seconds, defects, find }: Bounds): View => {
  const text = hash.replace(/^#/, "");
  // The short form `#op-573` means `#op=573`.
  const values = new URLSearchParams(text.replace(/^op-(\d+)$/, "op=$1"));

  const [from = 0, to = 0] = (values.get("t") ?? "").split("-").map(Number);
  const operation = values.has("op") ? find(Number(values.get("op"))) : null;
  const fault = values.get("fault");
  const rows = values.get("rows");
  const tab = TABS.find((each) => each === values.get("tab"));
  const only = Object.fromEntries(
    (["client", "node", "key"] as const).flatMap((kind) =>
      values.has(kind) ? [[kind, values.get(kind) ?? ""]] : [],
    ),
  );
  const moment = Number.parseFloat(values.get("at") ?? "");
  let selected: Selection = null;
  if (operation !== null) selected = { kind: "operation", position: operation };
  else if (fault !== null) selected = { kind: "fault", id: fault };
  else if (Number.isFinite(moment)) selected = { kind: "moment", seconds: moment };

  // Other pages link to a defect by its name, because they do not know the order of this one.
  const named = defects.indexOf(values.get("defect") ?? "");
  const violation = named >= 0 ? named : Number(values.get("violation") ?? 1) - 1 || 0;

  return {
    ...(to > from ? clampRange(from, to, seconds) : { from: 0, to: seconds }),
    rows: rows === "node" || rows === "key" ? rows : "client",
    only,
    selected,
    violation: Math.max(0, Math.min(defects.length - 1, violation)),
    tab: tab ?? "why",
  };
};

/** Writes the view as the fragment of the address, without the parts that have their default. */
export const writeAddress = (view: View, { seconds, eventOf }: Bounds): string => {
  const values = new URLSearchParams();
  if (view.from > 0 || view.to < seconds) {
    values.set("t", `${view.from.toFixed(5)}-${view.to.toFixed(5)}`);
  }
  for (const [kind, value] of Object.entries(view.only)) values.set(kind, value);

  if (view.rows !== "client") values.set("rows", view.rows);
  if (view.violation > 0) values.set("violation", String(view.violation + 1));
  if (view.tab !== "why") values.set("tab", view.tab);

  if (view.selected?.kind === "operation") {
    values.set("op", String(eventOf(view.selected.position)));
  }
  if (view.selected?.kind === "fault") values.set("fault", view.selected.id);
  if (view.selected?.kind === "moment") values.set("at", String(view.selected.seconds));
  return values.toString();
};

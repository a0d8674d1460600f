/** Messages between `openLinks` and its worker. */

import type { LinkCounters, MessageLimit, NodeName, PassedMessages } from "../system.js";
import type { Address } from "./endpoint.js";
import type { LinkState } from "./link.js";
import type { LinkMessage } from "./message-log.js";

export type WorkerCall =
  | {
      readonly call: "set";
      readonly from: NodeName;
      readonly to: NodeName;
      readonly change: Partial<LinkState>;
    }
  | { readonly call: "setUpstream"; readonly node: NodeName; readonly upstream: Address | null }
  | { readonly call: "holdAfter"; readonly limit: MessageLimit | null }
  | { readonly call: "messages"; readonly sinceMs: number }
  | { readonly call: "counters" | "close" };

/** Replies may come in any order. */
export type WorkerRequest = WorkerCall & { readonly id: number };

export interface LinkAddress {
  readonly from: NodeName;
  readonly to: NodeName;
  readonly at: Address;
}

export type WorkerReply =
  /** The first message: the listeners are open, or could not be opened. */
  | { readonly kind: "open"; readonly addresses: readonly LinkAddress[] }
  | { readonly kind: "failed"; readonly why: string }
  | { readonly kind: "done"; readonly id: number; readonly counters: readonly LinkCounters[] }
  | { readonly kind: "messages"; readonly id: number; readonly messages: readonly LinkMessage[] }
  | { readonly kind: "counted"; readonly id: number; readonly passed: PassedMessages | null }
  | { readonly kind: "wrong"; readonly id: number; readonly why: string };

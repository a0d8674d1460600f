/** Messages between the viewer's page and its worker. */

import type { Payload } from "../payload.js";

/** A file to check. */
export interface CheckRequest {
  readonly name: string;
  readonly bytes: ArrayBuffer;
  /** Empty: detected from its operations. */
  readonly workload: string;
  /** As the options of `kvtest check`; empty if not given. */
  readonly map: string;
  readonly initial: string;
}

export type CheckResponse =
  | { readonly kind: "progress"; readonly words: string }
  | {
      readonly kind: "page";
      readonly title: string;
      /** Markup; data from the file is escaped. */
      readonly body: string;
      readonly payload: Payload;
      readonly bytes: Uint8Array<ArrayBuffer>;
    }
  | {
      readonly kind: "problems";
      readonly problems: readonly { readonly line: number; readonly message: string }[];
      readonly problemCount: number;
    };

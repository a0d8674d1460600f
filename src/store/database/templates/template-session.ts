/** What the reads and the updates of one client have in common. */

import type { Endpoint } from "../../../core/endpoint.js";
import { type OperationOptions } from "../database-client.js";
import type { ReplyForms } from "../reply-forms.js";
import { WrittenValues } from "../written-values.js";
import { Connections, type Context } from "./connections.js";
import type { Templates } from "./protocols.js";
import { Versions } from "./siblings.js";
import { type Operands, type Operation, type ParsedReply } from "./template.js";

export class TemplateSession {
  readonly templates: Templates;
  readonly connections: Connections;
  /** The names of the nodes. */
  readonly nodes: readonly string[];
  /** What the smoke test has learnt about the replies. Undefined if none has run. */
  readonly forms: ReplyForms | undefined;
  /** All clients of a cluster share these two. */
  readonly versions: Versions;
  readonly values: WrittenValues;

  constructor(templates: Templates, at: Endpoint, context: Context, forms: ReplyForms | undefined) {
    this.templates = templates;
    this.connections = new Connections(templates, at, context);
    this.nodes = (context.nodes ?? []).map(({ name }) => name);
    this.forms = forms;
    this.versions = Versions.of(forms ?? templates.requests);
    this.values = WrittenValues.of(templates.requests);
  }

  send(f: Operation, operands: Operands, options: OperationOptions): Promise<ParsedReply> {
    const { key = "", value = null, to = value } = operands;
    if (f === "write" || f === "delete" || f === "cas") this.versions.addWrite(key, to);
    return this.connections.send(f, operands, this.versions.contexts.get(key), options);
  }
}

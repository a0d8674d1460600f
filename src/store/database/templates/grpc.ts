/** Request templates for gRPC. Messages are written and read as JSON. */

import { once } from "node:events";
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { Client, ServiceError } from "@grpc/grpc-js";
import { mapValues } from "es-toolkit";
import type { Field, Method, Root, Type } from "protobufjs";
import * as z from "zod";
import { isArray, isObject, type Json } from "../../../../checker/base/json.js";
import { parseDecimal, parseExactJson } from "../../../../checker/base/numbers.js";
import { errorMessage } from "../../../../checker/base/text.js";
import { loadLibrary } from "../../../cluster/client-libraries.js";
import type { Exchange, Reply } from "../../../core/client.js";
import { formatText } from "../../../core/encoding.js";
import type { Parsed } from "../../../core/fields.js";
import { DefiniteError } from "../database-client.js";
import { createTlsOptions } from "../tls.js";
import {
  createErrorReply,
  fillJson,
  fillText,
  isJsonTemplate,
  type Protocol,
  type ReplyRules,
  type Requests,
  replyRules,
  requestHeaders,
  requestsOf,
  TemplateError,
} from "./template.js";

const requestFields = {
  /** The service and the method, such as kv.Store/Get. */
  method: z.string().regex(/^[\w.]+\/\w+$/, "expected a method such as kv.Store/Get"),
  /**
   * The message as JSON, such as {"key":"{key}"}. Fields of the type bytes are plain text here and
   * in replies, not base64.
   */
  body: z
    .string()
    .refine(isJsonTemplate, `expected JSON, such as '{"key":"{key}"}'`)
    .exactOptional(),
  /** The metadata of the call. */
  headers: requestHeaders,
};

interface GrpcRequest extends Parsed<typeof requestFields>, ReplyRules {}

const templateFields = {
  /**
   * The .proto files, relative to the definition or to one of `importPaths`. Default: the nodes are
   * asked (reflection).
   */
  proto: z.array(z.string().min(1)).min(1).exactOptional(),
  importPaths: z.array(z.string().min(1)).exactOptional(),
};

export interface GrpcTemplate extends Requests<GrpcRequest>, Parsed<typeof templateFields> {}
export const grpcTemplate: z.ZodType<GrpcTemplate> = z.strictObject({
  ...templateFields,
  ...requestsOf(z.strictObject({ ...requestFields, ...replyRules })),
});

/** Each client connects directly and by itself, and the library never repeats a request. */
const CHANNEL = {
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
  "grpc.use_local_subchannel_pool": 1,
};

/**
 * The HTTP statuses that stand for gRPC codes. Other codes are failures of the server. ABORTED is
 * not 409, which would pass for the mismatch of a compare-and-set.
 */
const STATUSES: { readonly [code: string]: number } = {
  INVALID_ARGUMENT: 400,
  FAILED_PRECONDITION: 400,
  ALREADY_EXISTS: 400,
  ABORTED: 400,
  OUT_OF_RANGE: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  UNIMPLEMENTED: 501,
};

/** The methods that the clients of a definition have looked up, by name. */
const METHODS = new WeakMap<GrpcTemplate, Map<string, Method>>();

export const GRPC: Protocol<GrpcTemplate> = {
  packages: ["@grpc/grpc-js", "protobufjs"],
  listParts: (_, { body = "", headers = {} }) => [
    ["body", body, "json"],
    ["headers", Object.values(headers).join(), "text"],
  ],
  buildRequest: (_, { method, body = "{}", headers = {} }, operands) => ({
    method,
    path: "",
    headers: mapValues(headers, (text) => fillText(text, operands)),
    body: fillJson(body, operands),
  }),
  open({ host, port }, template, { cwd, tls }) {
    const methods = METHODS.get(template) ?? new Map<string, Method>();
    METHODS.set(template, methods);
    let client: Client | null = null;
    return {
      async send(request, { signal, bytesMax }) {
        const { Client: Channel, credentials, connectivityState } = loadLibrary("@grpc/grpc-js");
        signal.throwIfAborted();
        if (client?.getChannel().getConnectivityState(false) !== connectivityState.READY) {
          // The channel is replaced, because a new channel connects at once, without a back-off.
          client?.close();
          const secure = tls && createTlsOptions(tls, host);
          const trust = secure
            ? credentials.createFromSecureContext(secure.secureContext, secure)
            : credentials.createInsecure();
          client = new Channel(`${host}:${port}`, trust, {
            ...CHANNEL,
            "grpc.max_receive_message_length": bytesMax,
            "grpc.ssl_target_name_override": secure?.servername,
          });
          await awaitReady(client, signal);
        }

        const [service = "", name = ""] = request.method.split("/");
        if (!methods.has(request.method)) {
          const root = await (template.proto === undefined
            ? reflect(client, service)
            : loadFiles(template, cwd));
          methods.set(request.method, await findMethod(root, service, name));
        }
        return call(client, methods.get(request.method)!, request, signal);
      },
      close: () => client?.close(),
    };
  },
};

/** Waits until the node has accepted the channel. No request was sent if this throws. */
async function awaitReady(client: Client, signal: AbortSignal): Promise<void> {
  const { IDLE, CONNECTING, READY, SHUTDOWN } = loadLibrary("@grpc/grpc-js").connectivityState;
  const channel = client.getChannel();
  for (;;) {
    const state = channel.getConnectivityState(true);
    if (state === READY) return;
    // A call on a closed channel would never end.
    if (state === SHUTDOWN) throw new DefiniteError("unreachable", "no gRPC connection");
    if (state !== IDLE && state !== CONNECTING) {
      // The library gives the reason, such as a bad certificate, only in the error of a call.
      const probe = {
        method: "grpc.health.v1.Health/Check",
        headers: {},
        message: Buffer.alloc(0),
      };
      const answer = await sendUnary(client, probe, signal);
      const reason =
        answer instanceof Error ? answer.details.replace(/^.*Last error: /, "") : "it was lost";
      throw new DefiniteError("unreachable", `no gRPC connection: ${reason}`);
    }
    await new Promise((changed) =>
      channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, changed),
    );
  }
}

/** Sends one message. The call is cancelled when the operation times out. */
async function sendUnary(
  client: Client,
  {
    method,
    headers,
    message,
  }: Pick<Exchange["request"], "method" | "headers"> & { message: Buffer },
  signal: AbortSignal,
): Promise<Buffer | ServiceError> {
  const { Metadata } = loadLibrary("@grpc/grpc-js");
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);

  signal.throwIfAborted();
  return new Promise((done) => {
    const cancel = (): void => sent.cancel();
    const sent = client.makeUnaryRequest(
      `/${method}`,
      keep,
      keep,
      message,
      metadata,
      (error, bytes) => {
        signal.removeEventListener("abort", cancel);
        done(error ?? bytes!);
      },
    );
    signal.addEventListener("abort", cancel);
  });
}

async function call(
  client: Client,
  method: Method,
  request: Exchange["request"],
  signal: AbortSignal,
): Promise<Reply> {
  const { status } = loadLibrary("@grpc/grpc-js");
  const input = method.resolvedRequestType!;
  const output = method.resolvedResponseType!;
  // The smoke test has checked that the body is JSON.
  const message = encode(input, toMessage(input, parseExactJson(request.body) as Json));
  const answer = await sendUnary(client, { ...request, message }, signal);

  signal.throwIfAborted();
  if (answer instanceof Error) {
    return createErrorReply(status[answer.code], answer.details, STATUSES[status[answer.code]]);
  }

  const fields = output.toObject(output.decode(answer), {
    defaults: true,
    enums: String,
  });
  const text = JSON.stringify(
    fields,
    function (this: { readonly [name: string]: unknown }, name, value: unknown) {
      const held = this[name];
      if (isLong(held)) return parseDecimal(held.toString());
      return held instanceof Uint8Array ? Buffer.from(held).toString() : value;
    },
  );
  return { status: 200, code: "", text, isJson: true };
}

/** Whether this is a 64-bit integer of protobufjs. */
const isLong = (value: unknown): value is { readonly __isLong__: true; toString(): string } =>
  typeof value === "object" && value !== null && "__isLong__" in value;

/** The serializer for gRPC calls, whose messages are already encoded as bytes. */
const keep = (bytes: Buffer): Buffer => bytes;
const encode = (type: Type, fields: object): Buffer =>
  Buffer.from(type.encode(type.fromObject(fields)).finish());

/**
 * Converts JSON to a message strictly. The library would drop unknown fields and convert values
 * silently, and the store would be blamed.
 */
function toMessage(type: Type, json: Json): object {
  const simplify = (name: string): string => name.replaceAll("_", "").toLowerCase();
  if (!isObject(json)) throw new DefiniteError("bad-request", `${type.name} is a message`);
  const entries = Object.entries(json).map(([name, value]) => {
    const field = type.fieldsArray.find((candidate) => simplify(candidate.name) === simplify(name));
    if (field === undefined) {
      throw new TemplateError(
        [],
        `${type.name} has no field ${name} (expected ${Object.keys(type.fields).join(", ")})`,
      );
    }

    const convert = (element: Json): unknown => toField(field.resolve(), element);
    if (field.map && isObject(value)) {
      return [
        field.name,
        Object.fromEntries(Object.entries(value).map(([key, element]) => [key, convert(element)])),
      ] as const;
    }
    return [
      field.name,
      field.repeated && isArray(value) ? value.map(convert) : convert(value),
    ] as const;
  });
  return Object.fromEntries(entries);
}

function toField({ name, type, resolvedType }: Field, value: Json): unknown {
  if (resolvedType !== null) {
    return "fields" in resolvedType ? toMessage(resolvedType, value) : value;
  }
  const text = formatText(value);
  if (type === "string") return text;
  if (type === "bytes") return Buffer.from(text);

  const number = Number(text);
  // The type holds integers exactly only up to this many bits.
  let bits = 53;
  if (type === "float") bits = 24;
  else if (type.endsWith("32")) bits = 31;

  if (type === "bool" && typeof value === "boolean") return value;
  if (type !== "bool" && String(number) === text && Math.abs(number) < 2 ** bits) return number;
  throw new DefiniteError("bad-request", `the field ${name} has the type ${type}`);
}

async function findMethod(root: Root, service: string, name: string): Promise<Method> {
  const { Service, Namespace } = loadLibrary("protobufjs");
  const list = (part: object): readonly Method[] => {
    if (part instanceof Service) return part.methodsArray;
    return part instanceof Namespace ? part.nestedArray.flatMap(list) : [];
  };
  const unary = list(root).filter(
    ({ requestStream, responseStream }) => !requestStream && !responseStream,
  );
  const names = unary.map(
    (unaryMethod) => `${unaryMethod.parent!.fullName.slice(1)}/${unaryMethod.name}`,
  );
  const method = unary[names.indexOf(`${service}/${name}`)];
  if (method === undefined) {
    throw new TemplateError(
      [],
      `no method ${service}/${name} without streams (expected one of ${names.join(", ")})`,
    );
  }
  method.resolve();
  return method;
}

async function loadFiles(
  { proto = [], importPaths = [] }: GrpcTemplate,
  cwd: string,
): Promise<Root> {
  const root = new (loadLibrary("protobufjs").Root)();
  root.resolvePath = (origin, file) =>
    [...importPaths, ".", dirname(origin)].map((dir) => resolve(cwd, dir, file)).find(existsSync) ??
    file;
  try {
    return root.loadSync([...proto], { keepCase: true });
  } catch (error) {
    throw new TemplateError(["proto"], errorMessage(error));
  }
}

/**
 * The fields that are needed of grpc/reflection/v1/reflection.proto and
 * google/protobuf/descriptor.proto.
 */
const REFLECTION = `syntax = "proto3";
  message Request { string file = 3; string symbol = 4; }
  message Response { Files files = 4; }
  message Files { repeated bytes all = 1; }
  message File { string name = 1; repeated string imports = 3; }`;

/** Asks a node for the file that declares the service, and for all that it imports. */
async function reflect(client: Client, service: string): Promise<Root> {
  const protobuf = loadLibrary("protobufjs");
  const descriptor = loadLibrary("protobufjs/ext/descriptor/index.js");
  const { status } = loadLibrary("@grpc/grpc-js");
  const { root } = protobuf.parse(REFLECTION);

  // The casts follow the messages in REFLECTION.
  const decodeResponse = (bytes: Uint8Array) =>
    root.lookupType("Response").decode(bytes) as unknown as { files: { all: Uint8Array[] } | null };
  const decodeFile = (bytes: Uint8Array) =>
    root.lookupType("File").decode(bytes) as unknown as { name: string; imports: string[] };

  const ask = async (
    request: object,
    [version, ...older]: readonly string[] = ["v1", "v1alpha"],
  ): Promise<readonly Uint8Array[]> => {
    const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
    const stream = client.makeBidiStreamRequest(path, keep, keep).on("error", () => undefined);
    stream.end(encode(root.lookupType("Request"), request));
    try {
      const [bytes] = (await once(stream, "data")) as [Buffer];
      const { files } = decodeResponse(bytes);
      if (files !== null) return files.all;
    } catch (error) {
      if ((error as ServiceError).code !== status.UNIMPLEMENTED) {
        throw new DefiniteError("unreachable", errorMessage(error));
      }
      if (older.length > 0) return ask(request, older);
      throw new TemplateError(
        ["proto"],
        "the store has no reflection: name its .proto files (grpcurl: -proto)",
      );
    }
    throw new TemplateError([], `the store does not know ${Object.values(request).join()}`);
  };

  const files = new Map<string, Uint8Array>();
  const add = async (request: object): Promise<void> => {
    const received = (await ask(request)).map((bytes) => [decodeFile(bytes), bytes] as const);
    for (const [{ name }, bytes] of received) files.set(name, bytes);
    for (const file of received.flatMap(([{ imports }]) => imports)) {
      if (!files.has(file)) await add({ file });
    }
  };
  await add({ symbol: service });

  const set = descriptor.FileDescriptorSet.decode(
    encode(root.lookupType("Files"), { all: [...files.values()] }),
  );
  // The extension adds this function.
  return (protobuf.Root as unknown as { fromDescriptor(set: object): Root }).fromDescriptor(set);
}

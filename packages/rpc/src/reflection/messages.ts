// The messages of grpc.reflection.v1, whose wire format v1alpha shares. The codec is not generated: it needs only a few
// fields, and the code generator covers only Steppe's own schema.
import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";

export type Question =
  | { readonly kind: "file"; readonly name: string }
  | { readonly kind: "symbol"; readonly name: string }
  | { readonly kind: "services" }
  | { readonly kind: "other" };

export interface ReflectionRequest {
  readonly host: string;
  readonly question: Question;
  /** The raw request, which the response must echo. */
  readonly bytes: Uint8Array;
}

export type Answer =
  | { readonly kind: "files"; readonly descriptors: readonly Uint8Array[] }
  | { readonly kind: "services"; readonly names: readonly string[] }
  | { readonly kind: "error"; readonly code: number; readonly message: string };

/** Protobuf field numbers in `ServerReflectionRequest`. */
const FILE_BY_NAME = 3;
const FILE_OF_SYMBOL = 4;
const LIST_SERVICES = 7;

export function decodeRequest(bytes: Uint8Array): ReflectionRequest {
  const reader = new BinaryReader(bytes);
  let host = "";
  let question: Question = { kind: "other" };
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field === 1) host = reader.string();
    else if (field === FILE_BY_NAME) question = { kind: "file", name: reader.string() };
    else if (field === FILE_OF_SYMBOL) question = { kind: "symbol", name: reader.string() };
    else {
      if (field === LIST_SERVICES) question = { kind: "services" };
      reader.skip(type);
    }
  }
  return { host, question, bytes };
}

export function encodeResponse({ host, bytes }: ReflectionRequest, answer: Answer): Uint8Array {
  const writer = new BinaryWriter();
  const message = (field: number) => writer.uint32(field * 8 + 2);
  message(1).string(host);
  message(2).bytes(bytes);
  if (answer.kind === "files") {
    message(4).fork();
    for (const descriptor of answer.descriptors) message(1).bytes(descriptor);
  } else if (answer.kind === "services") {
    message(6).fork();
    for (const name of answer.names) message(1).fork().uint32(10).string(name).join();
  } else {
    message(7).fork();
    writer.uint32(8).int32(answer.code);
    message(2).string(answer.message);
  }
  return writer.join().finish();
}

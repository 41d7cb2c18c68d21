// gRPC server reflection: describes the services to clients, so that they need no copy of the .proto files.
//
// `@grpc/reflection` 1.0 reads .proto files beside its source, so it fails in a bundle with ENOENT. Unbundled, it added
// 250 ms of CPU time to a server's start, because it loads and indexes all descriptors at once.
import type { Server, ServerDuplexStream } from "@grpc/grpc-js";
import type { Descriptor } from "@steppe/proto/descriptors";
import { UNIMPLEMENTED } from "../grpc-errors.ts";
import { type Answer, decodeRequest, encodeResponse, type ReflectionRequest } from "./messages.ts";

const SERVICE_NAMES = ["grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"];

const NOT_FOUND = 5;

/** `services` has the full names of the server's other services. */
export function addReflection(server: Server, services: readonly string[]): void {
  for (const name of SERVICE_NAMES) {
    const method = {
      path: `/${name}/ServerReflectionInfo`,
      requestStream: true,
      responseStream: true,
      requestSerialize: (bytes: Uint8Array) => Buffer.from(bytes),
      requestDeserialize: decodeRequest,
      responseSerialize: (bytes: Uint8Array) => Buffer.from(bytes),
      responseDeserialize: (bytes: Buffer): Uint8Array => bytes,
    };
    const handler = (call: ServerDuplexStream<ReflectionRequest, Uint8Array>) => {
      // Load the descriptors lazily: most servers never get a reflection request.
      const loaded = import("@steppe/proto/descriptors").then(({ descriptors }) => descriptors);
      // Responses are written in request order, so the stream can end after the last one.
      let answered: Promise<unknown> = loaded;
      call.on("data", (request: ReflectionRequest) => {
        answered = loaded.then((files) => call.write(encodeResponse(request, answerTo(request, services, files))));
      });
      call.on("end", () => void answered.then(() => call.end()));
    };
    server.addService({ ServerReflectionInfo: method }, { ServerReflectionInfo: handler });
  }
}

function answerTo({ question }: ReflectionRequest, services: readonly string[], files: readonly Descriptor[]): Answer {
  switch (question.kind) {
    case "services":
      return { kind: "services", names: [...services, ...SERVICE_NAMES].sort() };
    case "file":
      return filesOf(files, ({ name }) => name === question.name, question.name);
    case "symbol":
      return filesOf(files, ({ symbols }) => symbols.includes(question.name), question.name);
    case "other":
      return { kind: "error", code: UNIMPLEMENTED, message: "extension lookups are not supported" };
  }
}

/** Returns the matching file with its transitive imports, which the client would otherwise request next. */
function filesOf(files: readonly Descriptor[], isAsked: (file: Descriptor) => boolean, asked: string): Answer {
  const first = files.find(isAsked);
  if (first === undefined) return { kind: "error", code: NOT_FOUND, message: `${asked} not found` };
  const found = new Set([first]);
  for (const { dependencies } of found) {
    for (const file of files) if (dependencies.includes(file.name)) found.add(file);
  }
  return { kind: "files", descriptors: [...found].map(({ base64 }) => Buffer.from(base64, "base64")) };
}

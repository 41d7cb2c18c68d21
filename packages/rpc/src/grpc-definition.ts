import type { ServiceDefinition as GrpcJsDefinition } from "@grpc/grpc-js";
import type { ServiceDefinition } from "@steppe/model";

/** A gRPC method's path and codecs. Messages are encoded as given, without copying or filling in defaults. */
export interface GrpcMethod<Request = unknown, Response = unknown> {
  /** Such as `/steppe.v1.Jobs/Get`. */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  encodeRequest(message: Request): Uint8Array;
  decodeRequest(bytes: Uint8Array): Request;
  encodeResponse(message: Response): Uint8Array;
  decodeResponse(bytes: Uint8Array): Response;
}

type Methods<D extends ServiceDefinition> = {
  readonly [M in keyof D["methods"]]: GrpcMethod<
    ReturnType<D["methods"][M]["requestType"]["decode"]>,
    ReturnType<D["methods"][M]["responseType"]["decode"]>
  >;
};

/** Builds a `GrpcMethod` for each method of a generated service definition, under the same keys. */
export function grpcMethods<D extends ServiceDefinition>(definition: D): Methods<D> {
  const methods: Record<string, GrpcMethod> = {};
  for (const [name, method] of Object.entries(definition.methods)) {
    methods[name] = {
      path: `/${definition.fullName}/${method.name}`,
      requestStream: method.requestStream,
      responseStream: method.responseStream,
      encodeRequest: (message) => method.requestType.encode(message).finish(),
      decodeRequest: (bytes) => method.requestType.decode(bytes),
      encodeResponse: (message) => method.responseType.encode(message).finish(),
      decodeResponse: (bytes) => method.responseType.decode(bytes),
    };
  }
  return methods as Methods<D>;
}

/** Converts a service definition to the grpc-js format, for a server whose handlers return encoded responses. */
export function grpcJsDefinition(definition: ServiceDefinition): GrpcJsDefinition {
  const entries = Object.entries(grpcMethods(definition)).map(([name, method]) => [
    name,
    {
      path: method.path,
      requestStream: method.requestStream,
      responseStream: method.responseStream,
      requestSerialize: (message: unknown) => asBuffer(method.encodeRequest(message)),
      requestDeserialize: (bytes: Buffer) => method.decodeRequest(bytes),
      responseSerialize: (bytes: Uint8Array) => asBuffer(bytes),
      responseDeserialize: (bytes: Buffer) => method.decodeResponse(bytes),
    },
  ]);
  return Object.fromEntries(entries);
}

/** Wraps the bytes in the `Buffer` that grpc-js requires, without copying. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

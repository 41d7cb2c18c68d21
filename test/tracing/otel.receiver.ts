// Elastic's OTLP receiver, which decodes all three protocols with OpenTelemetry's own protobuf definitions.
import { createRequire } from "node:module";
import type { Json } from "../support/api.ts";

// The package has no type declarations.
const { MockOtlpServer, normalizeTrace } = createRequire(import.meta.url)("@elastic/mockotlpserver");

export const PROTOCOLS = ["http/protobuf", "http/json", "grpc"] as const;

export interface Receiver extends AsyncDisposable {
  /** In the form of OTLP's JSON, but attributes are objects, and each span has those of its `resource`. */
  readonly spans: readonly Json[];
  /** The variables with which a process exports to this receiver. */
  variables(protocol?: string): Record<string, string>;
}

/** All receivers of a process get each other's spans, so start one at a time. */
export async function startReceiver(): Promise<Receiver> {
  const spans: Json[] = [];
  const server = new MockOtlpServer({
    logLevel: "warn",
    services: ["http", "grpc"],
    httpHostname: "127.0.0.1",
    httpPort: 0,
    grpcHostname: "127.0.0.1",
    grpcPort: 0,
    onTrace(request: unknown) {
      for (const { resource, scopeSpans } of normalizeTrace(request).resourceSpans) {
        for (const span of scopeSpans.flatMap((it: Json) => it.spans))
          spans.push({ ...span, resource: resource.attributes });
      }
    },
  });
  await server.start();
  return {
    spans,
    variables: (protocol = "http/protobuf") => ({
      OTEL_EXPORTER_OTLP_ENDPOINT: (protocol === "grpc" ? server.grpcUrl : server.httpUrl).origin,
      OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
    }),
    [Symbol.asyncDispose]: () => server.close(),
  };
}

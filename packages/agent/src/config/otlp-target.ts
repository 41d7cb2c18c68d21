// Decides from OpenTelemetry's environment variables whether spans are exported. The SDK reads all other settings itself.
import { own, quote } from "@steppe/model";

const PROTOCOLS = ["http/protobuf", "http/json", "grpc"] as const;
type OtlpProtocol = (typeof PROTOCOLS)[number];

export interface OtlpTarget {
  readonly protocol: OtlpProtocol;
  /** The endpoint's host and port. The rest of its URL may contain a secret. */
  readonly collector: string;
}

/** Undefined if spans are not to be exported. Throws for variables that cannot be used, and quotes no secret. */
export function otlpTarget(env: NodeJS.ProcessEnv): OtlpTarget | undefined {
  const read = (name: string) => own(env, name)?.trim() ?? "";
  const namesOf = (setting: string) => [`OTEL_EXPORTER_OTLP_TRACES_${setting}`, `OTEL_EXPORTER_OTLP_${setting}`];
  const inEffect = (setting: string) => namesOf(setting).find(read) ?? `OTEL_EXPORTER_OTLP_${setting}`;

  const exporters = read("OTEL_TRACES_EXPORTER").toLowerCase();
  const endpoint = read(inEffect("ENDPOINT"));
  if (read("OTEL_SDK_DISABLED").toLowerCase() === "true") return undefined;
  // Another exporter, such as `console`, is meant for another program.
  if (exporters === "" ? endpoint === "" : !exporters.split(/\s*,\s*/).includes("otlp")) return undefined;

  const given = read(inEffect("PROTOCOL")).toLowerCase() || "http/protobuf";
  const protocol = PROTOCOLS.find((it) => it === given);
  if (protocol === undefined) {
    throw new Error(`${inEffect("PROTOCOL")} must be one of ${PROTOCOLS.join(", ")}, not ${quote(given)}`);
  }

  // Given an invalid URL, the SDK would send the spans and the headers to its default address instead.
  const address = endpoint || `http://localhost:${protocol === "grpc" ? 4317 : 4318}`;
  const url = URL.parse(protocol === "grpc" && !address.includes("://") ? `https://${address}` : address);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new Error(`${inEffect("ENDPOINT")} must be an http:// or https:// URL`);
  }

  // The errors of Node and gRPC would quote an invalid header.
  const invalid = namesOf("HEADERS").find((name) => !read(name).split(",").every(isHeader));
  if (invalid !== undefined) throw new Error(`${invalid} must have the form name=value,name=value`);
  return { protocol, collector: url.host };
}

function isHeader(pair: string): boolean {
  try {
    return /^ *([\w.-]+ *=[ -~]*)?$/.test(decodeURIComponent(pair));
  } catch {
    return false;
  }
}

// Sends spans to a collector through the OpenTelemetry SDK, whose batch processor bounds the queue and the time of an export.
//
// The SDK only exports. Its context manager would add a cost to every promise, and waterfalls must work without a
// collector, so spans are plain objects that are passed as arguments.
import { DiagLogLevel, diag, type HrTime, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import { setGlobalErrorHandler } from "@opentelemetry/core";
import { defaultResource, detectResources, envDetector, resourceFromAttributes } from "@opentelemetry/resources";
import { BasicTracerProvider, BatchSpanProcessor } from "@opentelemetry/sdk-trace-base";
import { type Clock, type HttpExchange, isLoopback, type Logger, messageOf, type SpanExporter } from "@steppe/model";
import { STEPPE_VERSION } from "@steppe/model/version";
import type { Span } from "@steppe/proto";
import type { AgentConfig } from "./config/index.ts";
import type { OtlpTarget } from "./config/otlp-target.ts";
import { type Described, describeSpan } from "./otlp-conventions.ts";

export interface OtlpExporter extends SpanExporter {
  close(): Promise<void>;
}

interface ExporterDeps {
  readonly config: Pick<AgentConfig, "name" | "region">;
  readonly clock: Clock;
  readonly logger: Logger;
}

const TRANSPORTS = {
  "http/protobuf": () => import("@opentelemetry/exporter-trace-otlp-proto"),
  "http/json": () => import("@opentelemetry/exporter-trace-otlp-http"),
  grpc: () => import("@opentelemetry/exporter-trace-otlp-grpc"),
} as const;

/** How long a stopping process waits for the collector. */
const CLOSE_MS = 2000;
const WARNING_INTERVAL_MS = 60_000;
/** A parent that is older than this many spans counts as remote. */
const BEGUN_MAX = 8192;

export async function openOtlpExporter({ protocol, collector }: OtlpTarget, deps: ExporterDeps): Promise<OtlpExporter> {
  const { config, clock, logger } = deps;
  const failed = throttledWarning("cannot export spans", deps);
  const warn = throttledWarning("the OpenTelemetry SDK reports a problem", deps);
  setGlobalErrorHandler(failed);
  const quiet = () => undefined;
  const diagnostics = { error: warn, warn, info: quiet, debug: quiet, verbose: quiet };
  diag.setLogger(diagnostics, { logLevel: DiagLogLevel.WARN, suppressOverrideMessage: true });

  if (protocol === "grpc") bypassProxyOnLoopback(collector);
  const { OTLPTraceExporter } = await TRANSPORTS[protocol]();
  const own = resourceFromAttributes({
    "service.name": "steppe",
    "service.version": STEPPE_VERSION,
    "service.instance.id": `${config.name}.${config.region}`,
  });
  // The SDK takes no IDs with a span, but asks its generator for them while it starts the span.
  let starting: Pick<Span, "TraceID" | "ID">;
  const provider = new BasicTracerProvider({
    resource: defaultResource()
      .merge(own)
      .merge(detectResources({ detectors: [envDetector] })),
    idGenerator: { generateTraceId: () => starting.TraceID, generateSpanId: () => starting.ID },
    spanProcessors: [new BatchSpanProcessor(new OTLPTraceExporter())],
  });
  const tracer = provider.getTracer("steppe", STEPPE_VERSION);
  /** The newest spans that this process has started, by ID. */
  const begun = new Map<string, { readonly name: string; readonly http: Promise<HttpExchange> | undefined }>();

  function send(span: Span, { kind, attributes, isError, hasRemoteParent }: Described): void {
    const { TraceID, ParentID, Sampled, Name, StartTime, Duration } = span;
    starting = span;
    // The SDK ignores a parent with an empty ID.
    const parent = { traceId: TraceID, spanId: ParentID, traceFlags: Number(Sampled), isRemote: hasRemoteParent };
    tracer
      .startSpan(Name, { kind, startTime: hrTime(StartTime), attributes }, trace.setSpanContext(ROOT_CONTEXT, parent))
      .setStatus({ code: isError ? SpanStatusCode.ERROR : SpanStatusCode.UNSET })
      .end(hrTime(StartTime + Duration));
  }

  return {
    samples(TraceID) {
      starting = { TraceID, ID: "" };
      // The SDK does not expose the sampler that it builds from the variables. A span that never ends is never sent.
      return tracer.startSpan("", {}, ROOT_CONTEXT).isRecording();
    },
    started({ ID, Name }, call) {
      begun.set(ID, { name: Name, http: call?.httpExchange?.() });
      if (begun.size > BEGUN_MAX) begun.delete(begun.keys().next().value as string);
    },
    export(span) {
      const [parentName, http] = [begun.get(span.ParentID)?.name, begun.get(span.ID)?.http];
      if (http === undefined) send(span, describeSpan(span, parentName, undefined));
      else void http.then((exchange) => send(span, describeSpan(span, parentName, exchange)));
    },
    async close() {
      const timer = new AbortController();
      const isLate = await Promise.race([
        provider.shutdown().catch(failed),
        clock.after(CLOSE_MS, timer.signal).then(() => true),
      ]);
      timer.abort();
      if (isLate) logger.warn({}, "stopping before the collector has accepted the last spans");
    },
  };
}

/** A collector that is down fails every batch, so most of these warnings are left out. */
function throttledWarning(message: string, { clock, logger }: ExporterDeps): (reason: unknown) => void {
  let nextMs = Number.NEGATIVE_INFINITY;
  return (reason) => {
    if (clock.monotonicMs() < nextMs) return;
    nextMs = clock.monotonicMs() + WARNING_INTERVAL_MS;
    // If a host name has several addresses, the error of a failed connection has no message of its own.
    logger.warn({ reason: messageOf(reason instanceof AggregateError ? reason.errors[0] : reason) }, message);
  };
}

/** grpc-js would send even a connection to this machine to `https_proxy`, and the exporter has no option against that. */
function bypassProxyOnLoopback(collector: string): void {
  const { env } = process;
  const host = collector.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
  if (!(env.grpc_proxy || env.https_proxy || env.http_proxy) || !(host === "localhost" || isLoopback(host))) return;
  env.no_grpc_proxy = [env.no_grpc_proxy || env.no_proxy, host].filter(Boolean).join();
}

function hrTime(unixNs: number): HrTime {
  const nanoseconds = unixNs % 1e9;
  return [Math.round((unixNs - nanoseconds) / 1e9), nanoseconds];
}

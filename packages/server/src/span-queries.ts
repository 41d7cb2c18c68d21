// How a server gathers the spans that the region's servers and workers have in memory.
import type { RegionBus } from "@steppe/log";
import type { Tracer } from "@steppe/model";
import { type Span, SpanList, SpanQuery } from "@steppe/proto";

/** A process that hangs must not hold up the waterfall that is to show the hang. */
const TIMEOUT_MS = 500;

/** A process's name may have characters that a subject may not. */
function subjectOf(process: string): string {
  return `spans.${Buffer.from(process).toString("hex")}`;
}

export function serveSpans(bus: RegionBus, tracer: Tracer, signal: AbortSignal): void {
  const answer = async (query: Uint8Array) => SpanList.encode({ Spans: tracer.find(SpanQuery.decode(query)) }).finish();
  bus.serve(subjectOf(tracer.process), answer, signal);
}

/** Leaves out the processes that do not answer. Never rejects. */
export async function gatherSpans(
  bus: RegionBus,
  tracer: Tracer,
  processes: readonly string[],
  query: SpanQuery,
): Promise<Span[]> {
  const ask = async (process: string) =>
    SpanList.decode(await bus.request(subjectOf(process), SpanQuery.encode(query).finish(), TIMEOUT_MS)).Spans;
  const others = [...new Set(processes)].filter((it) => it !== tracer.process);
  const answers = await Promise.all(others.map((it) => ask(it).catch(() => [])));
  return [tracer.find(query), ...answers].flat();
}

import { RETRY_MS } from "@steppe/concurrency";
import { type Call, own, SteppeError } from "@steppe/model";
import { EventBatch, type EventStreamRequest, QueryOptions } from "@steppe/proto";
import type { RegionsAsked } from "./ask-regions.ts";

/**
 * Merges the event streams of all regions. Batches are in log order within a region, and unordered between regions. An
 * unreachable region is reported once, and resumes from its last index when it returns. A region that no longer has
 * that index, as after a restore, is reported too, and continues with the events that it still has.
 */
export async function* eventsOfAllRegions(
  regions: RegionsAsked,
  asked: EventStreamRequest,
  call: Call,
): AsyncGenerator<EventBatch, void> {
  const request = { ...asked, Since: regions.clock.wallNs() };
  const done = new AbortController();
  const held: Call = { signal: AbortSignal.any([call.signal, done.signal]), timeoutMs: call.timeoutMs };
  const waiting = new Map<string, Promise<Next>>();
  const streams = new Map<string, AsyncGenerator<EventBatch, void>>();
  const ask = (region: string, stream: AsyncGenerator<EventBatch, void>) => {
    const next = stream.next().then((result): Next => ({ region, result }));
    // Avoids an unhandled rejection: the promise is awaited later, or never.
    next.catch(() => undefined);
    waiting.set(region, next);
  };
  const pause = () => regions.clock.after(RETRY_MS, held.signal).then(() => undefined);
  let look = pause();
  try {
    while (!call.signal.aborted) {
      for (const region of regions.known()) {
        if (streams.has(region)) continue;
        const stream = ofRegion(regions, region, request, held);
        streams.set(region, stream);
        ask(region, stream);
      }
      const next = await Promise.race([...waiting.values(), look]);
      if (next === undefined) look = pause();
      else if (next.result.done === true) {
        waiting.delete(next.region);
        streams.delete(next.region);
      } else {
        yield next.result.value;
        // Move the region to the back of the queue, so that a busy region cannot starve the others.
        waiting.delete(next.region);
        ask(next.region, streams.get(next.region) as AsyncGenerator<EventBatch, void>);
      }
    }
  } finally {
    done.abort();
    look.catch(() => undefined);
  }
}

interface Next {
  readonly region: string;
  readonly result: IteratorResult<EventBatch, void>;
}

async function* ofRegion(
  { services, ownServers, clock, known }: RegionsAsked,
  region: string,
  request: EventStreamRequest,
  call: Call,
): AsyncGenerator<EventBatch, void> {
  const missing = (Missing: string) => ({ ...EventBatch.create(), Region: region, Missing });
  const Query = QueryOptions.create({ ...request.Query, Region: region });
  let index = own(request.Indexes, region) ?? 0;
  let expired = 0;
  /** Whether `index` comes from the region, and not from the caller, who may ask for a future one. */
  let isRegionsIndex = false;
  let reported = "";
  let source = services;
  while (known().includes(region)) {
    try {
      for await (const batch of source.events.stream({ ...request, Query, Index: index, Indexes: {} }, call)) {
        if (batch.LastIndex !== undefined && isRegionsIndex) {
          yield missing(`the region has lost its data: its log ends at index ${batch.LastIndex}`);
          [index, expired] = [1, 0];
          break;
        }
        isRegionsIndex ||= batch.Index > 0 || index === 0;
        index = batch.Index > 0 ? batch.Index + 1 : (batch.ResumeIndex ?? index);
        reported = "";
        // If a server no longer had the index `expired`, the stream restarted from 0. Skip the events before that
        // index, which another server of the region may still have.
        if (batch.Index === 0 || batch.Index >= expired) yield { ...batch, Region: region };
      }
    } catch (error) {
      call.signal.throwIfAborted();
      if (!(error instanceof SteppeError)) throw error;
      // This server is cut off from its own region's log, which the region's other servers may still follow.
      const movesOn = source === services && error.code === "no-quorum";
      source = movesOn ? ownServers : services;
      if (movesOn) continue;
      // Report each new error: a region that has returned may no longer have the index, or may reject the caller.
      if (error.message !== reported) yield missing(error.message);
      reported = error.message;
      if (error.code === "invalid") [expired, index] = [Math.max(expired, index), 0];
    }
    await clock.after(RETRY_MS, call.signal);
  }
}

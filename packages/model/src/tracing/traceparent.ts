// The `traceparent` of W3C Trace Context. It names a span, and is all that one step of a trace passes to the next.
import type { Span } from "@steppe/proto";

export type SpanContext = Pick<Span, "TraceID" | "ID" | "Sampled">;

/** A later version may append fields. Neither ID may be all zeros. */
const TRACEPARENT =
  /^(?:00-(?=.{52}$)|(?!00|ff)[0-9a-f]{2}-)(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(?:-|$)/;

/** Undefined if the text is not valid, in which case the standard starts a new trace. */
export function parseTraceparent(text: string | undefined): SpanContext | undefined {
  return text !== undefined && TRACEPARENT.test(text) ? contextOf(text) : undefined;
}

/** For a text that is known to be valid. */
export function contextOf(text: string): SpanContext {
  return {
    TraceID: text.slice(3, 35),
    ID: text.slice(36, 52),
    Sampled: Number.parseInt(text.charAt(54), 16) % 2 === 1,
  };
}

export function formatTraceparent({ TraceID, ID, Sampled }: SpanContext): string {
  return `00-${TraceID}-${ID}-0${Number(Sampled)}`;
}

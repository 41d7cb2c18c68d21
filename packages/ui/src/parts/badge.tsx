import type { ComponentChildren } from "preact";

export type Tone = "good" | "busy" | "warn" | "bad" | "off";

const TONES: ReadonlyMap<string, Tone> = new Map([
  ...[
    "running",
    "ready",
    "healthy",
    "alive",
    "successful",
    "success",
    "eligible",
    "held",
    "granted",
    "reachable",
    "passing",
  ].map((it) => [it, "good"] as const),
  ...["pending", "deploying", "starting", "initializing", "draining", "covering", "stopping"].map(
    (it) => [it, "busy"] as const,
  ),
  ...[
    "blocked",
    "paused",
    "frozen",
    "degraded",
    "recovering",
    "restarting",
    "ineligible",
    "unknown",
    "queued",
    "differs",
    "rolled back",
    "unreadable",
    "unconfirmed",
    "silent",
    "not current",
  ].map((it) => [it, "warn"] as const),
  ...[
    "failed",
    "failing",
    "killed",
    "crashed",
    "exited",
    "unhealthy",
    "lost",
    "down",
    "offline",
    "failure",
    "disconnected",
    "unreachable",
    "partitioned",
    "refused",
  ].map((it) => [it, "bad"] as const),
]);

export function toneOf(status: string): Tone {
  return TONES.get(status) ?? "off";
}

/** A state in a word, never by colour alone. */
export function Badge({ status, tone = toneOf(status), children = status }: BadgeProps) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

interface BadgeProps {
  readonly status: string;
  readonly tone?: Tone | undefined;
  readonly children?: ComponentChildren;
}

// What a chaos run observed, as plain JSON. Every `atMs`, `startMs` and `endMs` counts from `startedAt`.
import type { WriteCounts } from "../ledger/summary.ts";

/** `error`: the run could not be carried out as written, whatever its expectations say. */
export type Verdict = "passed" | "violated" | "error" | "interrupted";

export interface ChaosResult {
  readonly name: string;
  readonly verdict: Verdict;
  /** Why the verdict is `error`. May have several lines. */
  readonly error?: string | undefined;
  /** ISO 8601: when the probes first passed and the timeline began, or when the run gave up before that. */
  readonly startedAt: string;
  /** Length of the timeline; 0 if it never began. */
  readonly durationMs: number;
  readonly seed?: number | undefined;
  /** The text of a scenario file that replays the run. */
  readonly scenario: string;
  readonly expectations: readonly ExpectationResult[];
  readonly faults: readonly FaultRecord[];
  readonly probes: readonly ProbeResult[];
  readonly regions: readonly RegionTimeline[];
  /** What this run added to the cluster's ledger. Absent if the ledger was not checked. */
  readonly ledger?: WriteSummary | undefined;
  /** What the reader should know and is no violation, such as writes that could not be checked. */
  readonly notes: readonly string[];
  readonly logs: readonly LogFile[];
  /** The report folder, if one was written. */
  readonly report?: string | undefined;
}

export interface ExpectationResult {
  /** `service:shop/health: no outage longer than 5s`. */
  readonly name: string;
  /** `unchecked`: the run did not observe enough to tell. */
  readonly status: "held" | "violated" | "unchecked";
  /** `longest outage 1.2s`. */
  readonly observed: string;
  /** Of a check that held: when it was seen to. */
  readonly heldAtMs?: number | undefined;
  readonly violations: readonly Violation[];
}

export interface Violation {
  readonly atMs: number;
  readonly endMs?: number | undefined;
  readonly text: string;
}

/** A step that was carried out or tried. */
export interface FaultRecord {
  /** `crash eu`, or the name of a function step. */
  readonly text: string;
  /** The region of its target, if it has one. */
  readonly region?: string | undefined;
  readonly startMs: number;
  /** When it was undone; for a step that leaves no fault, such as `restart`, when it was done. Absent: it lasted to the end. */
  readonly endMs?: number | undefined;
  /** Why it could not be applied or undone. */
  readonly error?: string | undefined;
}

export interface ProbeResult {
  readonly name: string;
  /** In the order in which they began. They may overlap. */
  readonly samples: readonly ProbeSample[];
  readonly outages: readonly Outage[];
  /** Share of the timeline outside outages, 0 to 1. */
  readonly availability: number;
}

export interface ProbeSample {
  /** When the attempt began. */
  readonly atMs: number;
  readonly latencyMs: number;
  readonly ok: boolean;
  /** Why it failed, or which instance answered. */
  readonly detail?: string | undefined;
}

export interface Outage {
  readonly startMs: number;
  readonly endMs: number;
  /** The probe was still failing when the run ended. */
  readonly isOpen: boolean;
  /** Why its first attempt failed. */
  readonly detail?: string | undefined;
}

export interface RegionTimeline {
  readonly name: string;
  /** Changes only: each sample holds until the next, and the last one to the end. */
  readonly samples: readonly RegionSample[];
}

export interface RegionSample {
  readonly atMs: number;
  /** `eu/server-1`; `none` if the servers know of no leader; `unknown` if none of them answered. */
  readonly leader: string;
  /** How many the region's servers list as running; `unknown` if none of them answered. */
  readonly allocations: number | "unknown";
}

export type { WriteCounts };

export interface WriteSummary extends WriteCounts {
  readonly regions: readonly (WriteCounts & { readonly region: string })[];
  /** `time` is ISO 8601. */
  readonly findings: readonly {
    readonly kind: string;
    readonly region: string;
    readonly time: string;
    readonly text: string;
  }[];
}

export interface LogFile {
  /** `eu/server-1`. */
  readonly name: string;
  /** Relative to the report folder, with forward slashes: `logs/eu-server-1.log`. */
  readonly path: string;
}

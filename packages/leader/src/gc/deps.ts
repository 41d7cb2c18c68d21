import type { Clock, Logger } from "@steppe/model";
import type { Propose } from "@steppe/server";
import type { StateView } from "@steppe/state";
import type { GcView } from "./decide.ts";

export interface GcDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly view: GcView & Pick<StateView, "acl">;
  /** Used only for CollectGarbage commands, and to delete expired tokens. */
  readonly propose: Propose;
}

/** How often garbage collection runs, and the minimum age at which each kind of object is collected. */
export interface GcSettings {
  readonly intervalMs: number;
  readonly jobMs: number;
  readonly evaluationMs: number;
  readonly batchEvaluationMs: number;
  readonly deploymentMs: number;
  readonly nodeMs: number;
  /** Absent if ACLs are disabled. */
  readonly tokens?: TokenGcSettings | undefined;
}

export interface TokenGcSettings {
  /** How long a token is kept after it expires. */
  readonly thresholdMs: number;
  /** Only the authoritative region deletes global tokens. */
  readonly includesGlobal: boolean;
}

export function tokenGcOf(config: {
  readonly region: string;
  readonly acl: { readonly enabled: boolean; readonly authoritativeRegion: string; readonly tokenGcMs: number };
}): TokenGcSettings | undefined {
  const { enabled, authoritativeRegion, tokenGcMs } = config.acl;
  return enabled ? { thresholdMs: tokenGcMs, includesGlobal: authoritativeRegion === config.region } : undefined;
}

const HOUR_MS = 3_600_000;

export const GC_SETTINGS: GcSettings = {
  intervalMs: 300_000,
  jobMs: 4 * HOUR_MS,
  evaluationMs: HOUR_MS,
  batchEvaluationMs: 24 * HOUR_MS,
  deploymentMs: HOUR_MS,
  nodeMs: 24 * HOUR_MS,
};

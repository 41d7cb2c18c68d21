import type { JobSpec } from "@steppe/cluster";
import type { Fields } from "../schema/field-types.ts";
import type { InstanceCounts } from "../schema/result.ts";
import type { Probe } from "../schema/scenario.ts";
import type { Attempt } from "./attempt.ts";
import type { ClientContext } from "./context.ts";

/** A probe with its defaults filled in. */
export type PlannedProbe = Probe & Required<Pick<Probe, "name" | "intervalMs" | "timeoutMs">>;

/** All that is specific to one kind of probe. `Own` has the properties that every probe of the kind has. */
export interface ProbeKind<Own = unknown> {
  /** A probe is of this kind if it has this property. */
  readonly property: keyof Probe;
  /** Its options in a scenario file, besides those that every probe has. */
  readonly fields: Fields;
  /** The user's code may not be safe to run twice at once, and may test something other than tasks. */
  readonly runsUserCode?: boolean;
  /** Overrides the defaults, which suit a request. */
  readonly pace?: Pick<PlannedProbe, "intervalMs" | "timeoutMs">;
  /** Reads the value of `-probe`; undefined if that is not of this kind. */
  parse?(text: string): Own | undefined;
  defaultName(probe: Own): string;
  /** Throws if the probe is invalid, and otherwise returns it with the defaults of its own options. */
  plan?(probe: Probe & Own): Probe;
  createClient(probe: PlannedProbe & Own, context: ClientContext, jobs: readonly JobSpec[]): ProbeClient;
}

export interface ProbeClient {
  readonly attempt: Attempt;
  /** If `attempt` passes on any one of several instances: an attempt that passes only on all of them. */
  readonly attemptAll?: Attempt;
  /** How many of those instances have responded so far. */
  instances?(): InstanceCounts;
}

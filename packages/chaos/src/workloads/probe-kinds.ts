import type { Probe } from "../schema/scenario.ts";
import { callFunction } from "./attempt.ts";
import { COMMAND_PROBE } from "./command.ts";
import type { ProbeKind } from "./probe-kind.ts";
import { SERVICE_PROBE } from "./service.ts";
import { URL_PROBE } from "./url.ts";

const FUNCTION_PROBE: ProbeKind<Required<Pick<Probe, "run">>> = {
  property: "run",
  fields: {},
  runsUserCode: true,
  defaultName: () => "function",
  createClient: ({ run }) => ({ attempt: (signal) => callFunction(run, signal) }),
};

/** `-probe` takes the first kind that parses its value. A URL may have any scheme, and a command is any text. */
export const PROBE_KINDS: readonly ProbeKind[] = [URL_PROBE, SERVICE_PROBE, COMMAND_PROBE, FUNCTION_PROBE];

/** A probe of no kind counts as a function until `planProbe` rejects it. */
export function kindOf(probe: Probe): ProbeKind {
  // A command may name a service too.
  return PROBE_KINDS.findLast(({ property }) => probe[property] !== undefined) ?? FUNCTION_PROBE;
}

import type { Deployment, RolloutHold } from "@steppe/proto";

/**
 * The status descriptions of deployments that a problem in another region keeps pending, as release 0.2.0 wrote them.
 * They are a stored format, so do not update them to later wording.
 */
const DESCRIBED_HOLDS = [
  ["lost", /region "([^"]+)" was lost during its turn/g],
  ["failed", /it has failed in region "([^"]+)"/g],
  ["reverted", /region "([^"]+)" has reverted it/g],
] as const;

/** Why other regions keep a deployment pending. One that was stored before log version 14 has only its description. */
export function holdsOf({ Holds, Status, StatusDescription }: Deployment): RolloutHold[] {
  if (Holds.length > 0) return Holds;
  return (Status === "pending" ? DESCRIBED_HOLDS : []).flatMap(([Reason, pattern]) =>
    [...StatusDescription.matchAll(pattern)].map(([, Region = ""]) => ({ Region, Reason })),
  );
}

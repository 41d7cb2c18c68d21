import type { NodeListStub } from "@steppe/api-client";
import { statusIn } from "../api/read.ts";
import { statusOf } from "../api/region-states.ts";
import { Badge } from "./badge.tsx";
import { Ago } from "./times.tsx";

type StatedNode = Pick<NodeListStub, "Status" | "Drain" | "SchedulingEligibility" | "LastDrain">;

interface NodeStateProps {
  readonly region: string;
  readonly node: StatedNode;
  /** False where the region's own state is shown beside it. */
  readonly withRegion?: boolean;
}

/** A node's status, and all that keeps allocations off it. */
export function NodeState({ region, node, withRegion = true }: NodeStateProps) {
  const status = statusIn(region, node.Status);
  if (status === "unknown") return <Badge status={status} />;
  const isIneligible = !node.Drain && node.SchedulingEligibility !== "eligible";
  const regionDrain = withRegion ? drainOf(region) : undefined;
  return (
    <span class="group">
      <Badge status={status} tone={status === "ready" && !isSchedulable(region, node) ? "off" : undefined} />{" "}
      {node.Drain && <Badge status="draining" />} {isIneligible && <Badge status="ineligible" />}{" "}
      {/* With its time, because the node may have been eligible since. */}
      {isIneligible && node.LastDrain?.Status === "complete" && (
        <Badge status="drained">
          drained <Ago ms={Date.parse(String(node.LastDrain.UpdatedAt))} />
        </Badge>
      )}{" "}
      {regionDrain && <Badge status="draining">region {regionDrain}</Badge>}
    </span>
  );
}

/** Whether the node is known to take new allocations. */
export function isSchedulable(region: string, { Status, Drain, SchedulingEligibility }: StatedNode): boolean {
  return statusIn(region, Status) === "ready" && !Drain && SchedulingEligibility === "eligible";
}

export function drainOf(region: string): "draining" | "drained" | undefined {
  const status = statusOf(region)?.Status;
  return status === "draining" || status === "drained" ? status : undefined;
}

/** What the drain of each of these regions means for its nodes. */
export function RegionDrains({ regions }: { readonly regions: readonly string[] }) {
  return (
    <>
      {regions.filter(drainOf).map((region) => (
        <p key={region} class="notice">
          Region {region} is {drainOf(region)}. Its nodes run jobs with failover only while no other region can. Other
          jobs stay, and can still be placed there.
        </p>
      ))}
    </>
  );
}

// What is true of each region at one moment. Links and processes are read from the simulator, allocations and covers
// from the region's log. Nothing comes from the reports and votes that the product decides by.
import { jobKey } from "@steppe/state";
import type { Region, World } from "../world/world.ts";
import { JOB_ID, type Operator, revisionOf } from "./operator.ts";
import { type Scenario, TASK_CPU } from "./plan.ts";

export interface Instance {
  readonly id: string;
  readonly revision: number;
  /** Started, on a node whose process is alive. */
  readonly runs: boolean;
}

export interface Facts {
  readonly name: string;
  readonly own: number;
  /** How many instances fit on its live nodes. */
  readonly room: number;
  /** It has a leader, and all its processes are alive. */
  readonly isIntact: boolean;
  readonly isDraining: boolean;
  /** The regions with a leader that it can exchange messages with, itself included. None if it has no leader. */
  readonly reaches: readonly string[];
  readonly version: number;
  readonly revision: number;
  /** Allocations that are meant to run. */
  readonly placed: readonly Instance[];
  readonly running: number;
  /** The regions whose count it has decided to run elsewhere. */
  readonly covers: readonly string[];
}

const KEY = jobKey("default", JOB_ID);

export function factsOf({ regions, network, options }: World, scenario: Scenario, operator: Operator): Facts[] {
  const led = regions.filter(({ servers }) => servers.some(({ server }) => server?.leadership.term !== undefined));
  const isOpen = (from: Region, to: Region) => network.isOpen(`${from.name}-server0`, `${to.name}-server0`);
  return regions.map((region) => {
    const { name } = region;
    const { jobs, failovers } = region.witness.state;
    const entry = jobs.byKey.get(KEY);
    const nodes = region.nodes.filter(({ life }) => life !== undefined).map(({ nodeId }) => nodeId);
    const placed = [...(entry?.allocations ?? [])]
      .filter(({ terminal }) => !terminal)
      .map(({ ID, Job, ClientStatus, NodeID }) => ({
        id: ID,
        revision: revisionOf(Job),
        runs: ClientStatus === "running" && nodes.includes(NodeID),
      }));
    const reached = led.includes(region) ? led.filter((it) => isOpen(region, it) && isOpen(it, region)) : [];
    return {
      name,
      own: scenario.regions.find((it) => it.name === name && !it.isStandby)?.count ?? 0,
      room: nodes.length * Math.floor(options.nodeCpu / TASK_CPU),
      isIntact: led.includes(region) && region.machines.every(({ life }) => life !== undefined),
      isDraining: operator.draining.has(name),
      reaches: reached.map((it) => it.name),
      version: entry?.job.Version ?? 0,
      revision: revisionOf(entry?.job),
      placed,
      running: placed.filter(({ runs }) => runs).length,
      covers: failovers.get(KEY)?.Covers.map((it) => it.Region) ?? [],
    };
  });
}

export function describeFacts(all: readonly Facts[]): string {
  const describe = ({ name, own, placed, revision, covers }: Facts) => {
    const instances = placed.map((it) => `${it.revision}${it.runs ? "" : "?"}`).join(" ");
    return `${name} (own ${own}, revision ${revision}) [${instances}]${covers.length > 0 ? ` covers ${covers}` : ""}`;
  };
  return all.map(describe).join("; ");
}

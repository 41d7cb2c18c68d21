// The processes on a region's card: what its servers observe, and on a local cluster also the state of each process.
import type { AgentMember, RaftConfiguration } from "@steppe/api-client";
import type { ProcessStatus } from "@steppe/cluster";
import { cluster } from "../../api/faults.ts";
import type { Seen } from "../../api/regions.ts";
import { heardWorkers } from "../../api/scheduling.ts";
import { Badge, toneOf } from "../../parts/badge.tsx";
import { Revive } from "../../parts/revive.tsx";
import { durationText } from "../../parts/times.tsx";
import { troubleOf } from "./replica-trouble.ts";

interface ProcessesProps {
  readonly region: string;
  readonly members: readonly AgentMember[];
  readonly seen: Seen | undefined;
  readonly isDark: boolean;
}

/** A process as the region's servers see it. */
interface Observed {
  readonly name: string;
  /** Undefined if it is well. */
  readonly trouble: string | undefined;
  readonly silenceNs?: number;
  readonly isLeader?: boolean;
}

export function Processes({ region, members, seen, isDark }: ProcessesProps) {
  const parts = cluster.value?.regions.find(({ name }) => name === region)?.parts ?? [];
  const servers = members.map(({ Name, Status }) => ({
    name: Name,
    trouble: Status === "alive" ? undefined : Status,
    isLeader: isSame(Name, seen?.summary.Leader ?? ""),
  }));
  const workers = (heardWorkers.value.get(region) ?? []).map(({ Name, Silent, Silence }) => ({
    name: Name,
    trouble: Silent ? "silent" : undefined,
    silenceNs: Silence,
  }));
  // What has happened to the whole region is said once, in the card's header.
  const isAllAlike = isDark && parts.every(({ state }) => state === parts[0]?.state);
  const shared = { region, parts, isDark, isAllAlike };
  return (
    <>
      <List {...shared} title="Servers" kind="server" observed={servers} />
      <List {...shared} title="Workers" kind="worker" observed={workers} />
      <List {...shared} title="NATS nodes" kind="nats" observed={natsNodes(seen?.log)} />
      <List {...shared} title="Node agents" kind="client" observed={[]} parts={parts.filter(isBroken)} />
    </>
  );
}

function natsNodes(log: RaftConfiguration | undefined): Observed[] {
  const nodes = log?.Servers ?? [];
  // A single server keeps its own log, with or without NATS. Only a server's replica has an address besides its name.
  if (nodes.length === 1 && nodes[0]?.Address !== nodes[0]?.Node) return [];
  return nodes.map((it) => ({
    name: it.Node,
    trouble: troubleOf(it),
    silenceNs: it.Active,
    isLeader: it.Leader && nodes.length > 1,
  }));
}

interface ListProps extends Pick<ProcessesProps, "region" | "isDark"> {
  readonly isAllAlike: boolean;
  readonly title: string;
  /** The role of the local cluster's processes that are listed even if the servers do not observe them. */
  readonly kind: string;
  readonly observed: readonly Observed[];
  readonly parts: readonly ProcessStatus[];
}

/** Lists each process once. On a local cluster they have the names that faults use. */
function List({ region, isDark, isAllAlike, title, kind, observed, parts }: ListProps) {
  const idOf = (name: string) => parts.find(({ id }) => isSame(name, id.replace("/", "-")))?.id ?? name;
  const observedOf = new Map(observed.map((it) => [idOf(it.name), it]));
  const partOf = new Map(parts.filter(({ role }) => role === kind).map((it) => [it.id, it]));
  const names = [...new Set([...observedOf.keys(), ...partOf.keys()])].sort();
  if (names.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <ul class="servers" aria-label={`${title} of ${region}`}>
        {names.map((name) => {
          const part = partOf.get(name);
          const broken = part && isBroken(part) ? part : undefined;
          // What a dark region's servers observed is old.
          const { trouble, silenceNs = 0, isLeader } = (!isDark && observedOf.get(name)) || {};
          const isObserved = !isDark && observedOf.has(name);
          const state = broken?.state ?? trouble;
          return (
            <li key={name}>
              <span class={`dot ${broken ? "bad" : trouble ? toneOf(trouble) : isObserved ? "good" : "off"}`} />
              {name} {state && !isAllAlike && <Badge status={state} />}
              {!state && isLeader && <Badge status="leader" />}
              {!state && !isObserved && !isDark && <span class="faint">running</span>}
              {!broken && trouble && silenceNs > 0 && (
                <span class="faint">last heard {durationText(silenceNs / 1e6)} ago</span>
              )}
              {broken && <Revive target={broken.id} state={broken.state} />}
            </li>
          );
        })}
      </ul>
    </>
  );
}

function isBroken({ state }: ProcessStatus): boolean {
  return state !== "running";
}

/** A member's name ends with its region, which other names of the same server may lack. */
function isSame(member: string, name: string): boolean {
  return name !== "" && (member === name || member.startsWith(`${name}.`));
}

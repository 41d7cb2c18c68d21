import type { Member } from "@steppe/api-client";
import { cluster } from "../../api/faults.ts";
import { Badge } from "../../parts/badge.tsx";
import { Revive } from "../../parts/revive.tsx";

interface ServersProps {
  readonly region: string;
  readonly members: readonly Member[];
  readonly leader: string | undefined;
  readonly isDark: boolean;
}

/**
 * A region's servers, each once. On a local cluster they have the names that faults use, and the other processes that do
 * not run follow.
 */
export function Servers({ region, members, leader = "", isDark }: ServersProps) {
  const parts = cluster.value?.regions.find(({ name }) => name === region)?.parts ?? [];
  const partOf = ({ Name }: Member) => parts.find(({ id }) => isSame(Name, id.replace("/", "-")));
  const servers = members
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1))
    .map((it) => ({ member: it, part: partOf(it) }));
  const others = parts.filter((it) => it.state !== "running" && !servers.some(({ part }) => part === it));
  // What has happened to the whole region is said once, in the card's header.
  const isAllAlike = isDark && parts.every(({ state }) => state === parts[0]?.state);
  return (
    <ul class="servers" aria-label={`Servers of ${region}`}>
      {[...servers, ...others.map((part) => ({ member: undefined, part }))].map(({ member, part }) => {
        const broken = part?.state === "running" ? undefined : part;
        const state = broken?.state ?? (isDark || member?.Status === "alive" ? undefined : member?.Status);
        const name = part?.id ?? member?.Name;
        return (
          <li key={name}>
            <span class={`dot ${state ? "bad" : isDark ? "off" : "good"}`} />
            {name} {state && !isAllAlike && <Badge status={state} />}
            {!isDark && !state && isSame(member?.Name ?? "", leader) && <Badge status="leader" />}
            {broken && <Revive target={broken.id} state={broken.state} />}
          </li>
        );
      })}
    </ul>
  );
}

/** A member's name ends with its region, which other names of the same server may lack. */
function isSame(member: string, name: string): boolean {
  return name !== "" && (member === name || member.startsWith(`${name}.`));
}

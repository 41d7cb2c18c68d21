import type { ProcessStatus } from "@steppe/cluster";
import { OPERATIONS } from "@steppe/cluster/operations";
import { cluster, ownProcess, perform } from "../../api/faults.ts";
import { Action } from "../../parts/action.tsx";

/** On a cluster that `steppe cluster` runs: the most common faults of a region. */
export function RegionControls({ name }: { readonly name: string }) {
  const parts = cluster.value?.regions.find((it) => it.name === name)?.parts;
  if (parts === undefined) return null;
  const kind = cluster.value?.operations.includes("partition") ? "partition" : "cut";
  const partition = cluster.value?.faults.find(
    ({ operation }) => (operation.kind === "partition" || operation.kind === "cut") && operation.target === name,
  );
  return (
    <fieldset class="buttons" aria-label={`Inject a fault into ${name}`}>
      {partition === undefined ? (
        <Action tone="danger" run={() => perform({ kind, target: name })}>
          {kind === "cut" ? "Cut" : "Partition"}
        </Action>
      ) : (
        <Action run={() => perform({ kind: "undo", id: partition.id })}>Heal</Action>
      )}
      {parts.some(({ role, state }) => role === "server" && state === "running") && (
        <Action tone="danger" run={() => perform({ kind: "kill", target: `${name}/leader` })}>
          Kill leader
        </Action>
      )}
      {parts.some(({ state }) => state !== "crashed") ? (
        <Action tone="danger" run={() => perform({ kind: "crash", target: name })}>
          Crash
        </Action>
      ) : (
        <Action run={() => perform({ kind: "restart", target: name })}>Restart {name}</Action>
      )}
    </fieldset>
  );
}

/** For when the agent that serves this page fails: a reload would lose the page, but other servers have it too. */
export function OtherServers() {
  const { regions = [], faults = [] } = cluster.value ?? {};
  const unusable = faults.flatMap(({ operation, parts }) =>
    OPERATIONS[operation.kind].scope === "requests" ? parts : [],
  );
  const isUsable = ({ id, role, state }: ProcessStatus) =>
    role === "server" && state === "running" && !unusable.includes(id);
  const own = ownProcess();
  if (own === undefined || (own.state === "running" && !unusable.includes(own.id))) return null;
  const others = regions.flatMap(({ parts }) => parts.find(isUsable) ?? []);
  return (
    <p class="card buttons" role="status">
      This UI reads all regions through {own.id},{" "}
      {own.state === "running" ? "whose API has a fault" : `which is ${own.state}`}. Faults can still be undone here.
      {others.map(({ id, http }) => (
        <a key={id} href={`${http}/ui/`}>
          Open the UI on {id}
        </a>
      ))}
    </p>
  );
}

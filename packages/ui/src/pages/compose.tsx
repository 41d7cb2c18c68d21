// The containers of a local cluster's Compose services: all in a table, and each with its output.
import { useSignal } from "@preact/signals";
import { useMemo, useRef } from "preact/hooks";
import { address, to } from "../address.ts";
import { includesText } from "../ansi.ts";
import { OUTPUT_LINES, useComposeContainers, useComposeOutput } from "../api/compose.ts";
import { cluster, partitions, perform } from "../api/faults.ts";
import { type ContainerRow, describePorts } from "../compose.ts";
import { isIsolated } from "../partitions.ts";
import { Action } from "../parts/action.tsx";
import { Badge } from "../parts/badge.tsx";
import { Facts } from "../parts/facts.tsx";
import { LogView, logFilter } from "../parts/log-view.tsx";
import { Problem } from "../parts/problem.tsx";
import { Revive } from "../parts/revive.tsx";
import { Table } from "../parts/table.tsx";
import { Ago } from "../parts/times.tsx";

const NO_REGION = "none (outside all faults)";
/** The states in which a container writes nothing until someone starts it. */
const ENDED = ["completed", "exited", "crashed", "stopped"];

export function ComposeTable() {
  const loaded = useComposeContainers();
  return (
    <section class="card" aria-labelledby="compose">
      <h2 id="compose">Compose services</h2>
      <Problem of={loaded} what="the Compose containers" />
      {loaded.rows.length > 0 && (
        <Table heads={["Container", "Service", "Region", "State", ">Restarts", "Started", "Published ports"]}>
          {loaded.rows.map(({ name, service, state, container }) => (
            <tr key={name}>
              <td class="nowrap">
                <a href={to(["compose", name])}>{name}</a>
              </td>
              <td>{service.name}</td>
              <td>{service.region ?? NO_REGION}</td>
              <td>
                <Badge status={state} />
              </td>
              <td class="right">{container.restarts}</td>
              <td>{ago(container.startedAt)}</td>
              <td>{describePorts(service)}</td>
            </tr>
          ))}
        </Table>
      )}
    </section>
  );
}

/** `compose/db-1` */
export function ComposeContainerPage() {
  const [, name = ""] = address.value.path;
  const loaded = useComposeContainers();
  const row = loaded.rows.find((it) => it.name === name);
  return (
    <>
      <div class="title">
        <h1>{name || "Compose container"}</h1>
        {row && <Badge status={row.state} />}
        {row && <FaultButtons row={row} />}
      </div>
      <Problem of={loaded} what="the container" />
      {row && <Details row={row} />}
      {row && <Output key={row.container.name} container={row.container.name} state={row.state} />}
      {loaded.value !== undefined && row === undefined && (
        <p class="faint">
          {cluster.value === undefined
            ? "Waiting for a local cluster's control API. The browser must run on the cluster's machine, and -acl requires the management token."
            : "The cluster has no Compose container of this name."}{" "}
          <a href={to(["services"])}>Go to Services</a>
        </p>
      )}
    </>
  );
}

function FaultButtons({ row: { name, state, isHeld, container } }: { readonly row: ContainerRow }) {
  const target = container.machine;
  if (!target) return null;
  const inject = (kind: "partition" | "freeze" | "crash" | "stop" | "restart", label: string) => (
    <Action tone="danger" run={() => perform({ kind, target })}>
      {label}
    </Action>
  );
  return (
    <div class="buttons">
      {isHeld && <Revive target={target} name={name} state={state} />}
      {!isIsolated(partitions.value, target) && inject("partition", "Partition")}
      {!isHeld && container.state === "running" && (
        <>
          {inject("freeze", "Freeze")}
          {inject("crash", "Crash")}
          {inject("stop", "Stop")}
          {inject("restart", "Restart")}
        </>
      )}
    </div>
  );
}

function Details({ row: { service, container } }: { readonly row: ContainerRow }) {
  return (
    <section class="card" aria-label="Details">
      <Facts
        of={{
          "Compose service": service.name,
          Region: service.region ?? NO_REGION,
          Restarts: container.restarts,
          Started: ago(container.startedAt),
          "Last exit": ago(container.exitedAt),
          "Published ports": describePorts(service),
          Address: container.address,
          "Name in faults": container.machine && <code>{container.machine}</code>,
          "Name in Docker": <code>{container.name}</code>,
        }}
      />
    </section>
  );
}

function Output({ container, state }: { readonly container: string; readonly state: string }) {
  const loaded = useComposeOutput(container);
  const isFollowing = useSignal(true);
  // Each load drops the oldest lines, which would move the text under a reader who has scrolled up.
  const kept = useRef<string>(undefined);
  if (isFollowing.value || ENDED.includes(state) || !kept.current) kept.current = loaded.value;
  const output = kept.current;
  const lines = useMemo(
    () => (output ? output.replace(/\r?\n$/, "").split(/\r?\n/) : []).map((text, key) => ({ key, text })),
    [output],
  );
  const filter = logFilter().toLowerCase();
  return (
    <LogView
      lines={lines.filter(({ text }) => includesText(text, filter))}
      isComplete={loaded.value !== undefined && !loaded.error}
      hasEnded={ENDED.includes(state)}
      isFollowing={isFollowing}
      actions={
        lines.length >= OUTPUT_LINES && (
          <span class="faint">
            The last {OUTPUT_LINES} lines{filter && " were searched"}
          </span>
        )
      }
      notice={(loaded.error || loaded.value === undefined) && <Problem of={loaded} what="the output" />}
    />
  );
}

function ago(time: string | undefined) {
  return time && <Ago ms={Date.parse(time)} />;
}

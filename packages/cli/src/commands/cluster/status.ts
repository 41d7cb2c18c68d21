import {
  type ClusterStatus,
  type ComposeService,
  callControls,
  describeContainers,
  findControls,
  formatOperation,
  readState,
} from "@steppe/cluster";
import { table } from "../../output/print.ts";
import { clusterCommand, JSON_FLAGS } from "./arguments.ts";
import { print } from "./print.ts";

export interface Status extends ClusterStatus {
  /** The address of the control API, which the cluster's background process serves. */
  readonly controlUrl: string;
  /** The management token, from the state file that only the cluster's owner can read. */
  readonly token: string | undefined;
}

const BROKEN = 3;

export const status = clusterCommand({
  usage: "cluster status [options]",
  description:
    "Show the cluster's processes, leaders and active faults. Exits with 3 if a fault is active or a process is not running.",
  flags: JSON_FLAGS,
  async run({ folder, flags }) {
    const now = await statusOf(folder);
    print(flags, now, [...describeStatus(now), ...section("Warnings", now.warnings)]);
    const isWhole = now.regions.every(({ parts }) => parts.every(({ state }) => state === "running"));
    return isWhole && now.links.length === 0 && now.faults.length === 0 ? 0 : BROKEN;
  },
});

export async function statusOf(folder: string): Promise<Status> {
  const controlUrl = await findControls(folder);
  const body = await callControls<ClusterStatus>(folder, "GET", "/v1/cluster");
  return { ...body, controlUrl, token: readState(folder)?.token };
}

export function describeStatus({ regions, links, faults, network, token, composeServices = [] }: Status): string[] {
  const faultLines = faults.map(
    ({ id, operation, containers }) =>
      `${id}  ${formatOperation(operation)}${containers ? `  (${describeContainers(containers)})` : ""}`,
  );
  return [
    processesTable(regions),
    ...(composeServices.length > 0 ? ["", servicesTable(composeServices)] : []),
    ...section("Latency between regions", network?.latency === undefined ? [] : [network.latency]),
    ...section("Links", links.map(describeLink)),
    ...section("Active faults (undo one with `steppe cluster undo ID`)", faultLines),
    ...section("Management token", token === undefined ? [] : [`export NOMAD_TOKEN=${token}`]),
  ];
}

function processesTable(regions: Status["regions"]): string {
  const rows = regions.flatMap(({ leader, parts }) =>
    parts.map(({ id, state, http, pid }) => [
      id,
      id === leader ? `${state}, leader` : state,
      http || "-",
      String(pid ?? "-"),
    ]),
  );
  return table(["Process", "State", "HTTP API", "PID"], rows);
}

function servicesTable(services: readonly ComposeService[]): string {
  const rows = services.map(({ name, region = "none (outside all faults)", published, publishedUdp = [] }) => [
    name,
    region,
    [...published.map(({ actual }) => actual), ...publishedUdp.map(({ actual }) => `${actual}/udp`)].join(", ") || "-",
  ]);
  return table(["Compose service", "Region", "Published ports"], rows);
}

function describeLink(link: Status["links"][number]): string {
  const { from, to, cut, latencyMs, jitterMs, loss, rate, reachesTasks } = link;
  const named = (name: string): string => (name === "*" ? "all others" : name);
  const quality = [
    `${latencyMs} ms${jitterMs ? ` ± ${jitterMs} ms` : ""}`,
    `${Math.round(loss * 1000) / 10}% packet loss`,
    ...(rate ? [`at most ${rate} bytes per second`] : []),
  ];
  return `${named(from)} -> ${named(to)}: ${cut ? "cut" : quality.join(", ")}${reachesTasks ? ", also for tasks" : ""}`;
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", title, ...lines];
}

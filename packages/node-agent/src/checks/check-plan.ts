// Derives from a task group the service checks that its node must run. Pure.
import { checkedService, type GivenPort, givenPorts, own } from "@steppe/model";
import type { AssignedAllocation, Node, Service, ServiceCheck, TaskGroup } from "@steppe/proto";
import type { DriverNetwork } from "../drivers/driver.ts";
import type { Variables } from "../drivers/interpolate.ts";
import { interpolateService } from "./interpolate-service.ts";

/** The target and parameters of a probe. An empty `host` means the allocation's address in the group's network. */
export type Question =
  | { readonly kind: "tcp"; readonly host: string; readonly port: number }
  | {
      readonly kind: "http";
      readonly host: string;
      readonly port: number;
      readonly tls: boolean;
      /** Whether to verify the server's certificate. */
      readonly verify: boolean;
      readonly path: string;
      readonly method: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly body: string;
      /** The TLS server name. If it is empty, the host is used. */
      readonly serverName?: string;
      /** Applies Consul's rules: only 2xx passes, and 429 is a warning. */
      readonly isStrict?: boolean;
    }
  | {
      readonly kind: "grpc";
      readonly host: string;
      readonly port: number;
      readonly tls: boolean;
      readonly verify: boolean;
      /** The gRPC service to check. If it is empty, the server's overall health is checked. */
      readonly service: string;
    }
  /** Runs a command in a task. The check passes if the command exits with 0. */
  | {
      readonly kind: "script";
      readonly task: string;
      readonly command: readonly string[];
      readonly warningIsWell: boolean;
    };

export interface CheckPlan {
  /** Derived from all other fields, so a check whose definition or address changes counts as a new check. */
  readonly key: string;
  readonly check: string;
  readonly service: string;
  /** Identifies the service in reports to the servers. */
  readonly serviceKey: string;
  readonly provider: string;
  /** The task that declares the service. Empty for a group-level service. */
  readonly task: string;
  /** A failing `healthiness` check blocks a deployment. A failing `readiness` check does not. */
  readonly mode: "healthiness" | "readiness";
  readonly question: Question;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly restart: RestartOnFailure | undefined;
}

export interface RestartOnFailure {
  /** The number of consecutive failures that causes a restart; at least 1. */
  readonly limit: number;
  /** How long after a task's start failures are ignored. */
  readonly graceMs: number;
  /** The task to restart. Empty means all tasks of the group. */
  readonly task: string;
  readonly ignoresWarnings: boolean;
}

const INTERVAL_NS = 10e9;
const TIMEOUT_NS = 2e9;

/** A group-level or task-level service, with the data needed to resolve its address and ports. */
export interface PlacedService {
  /** The service with its variables interpolated. */
  readonly service: Service;
  /** The service as written in the job, which is the form that the servers know. */
  readonly written: Service;
  /** Empty for a group-level service. */
  readonly task: string;
  readonly ports: readonly GivenPort[];
  readonly node: Node;
  /** The driver's network for the task, while the task is running. */
  readonly driver?: DriverNetwork | undefined;
  /** The task's `config.port_map`, which is the legacy form of a port's `to`. */
  readonly portMap?: Readonly<Record<string, string>>;
}

/** Lists the services of a group and its tasks. `variablesOf("")` must return the group's variables. */
export function servicesIn(
  group: TaskGroup,
  allocation: AssignedAllocation,
  node: Node,
  variablesOf: (task: string) => Variables,
  driverOf: (task: string) => DriverNetwork | undefined = () => undefined,
): PlacedService[] {
  const placed = (written: Service, task: string): PlacedService => {
    const ports = givenPorts(group, allocation.Claims);
    const service = interpolateService(written, task, variablesOf);
    const portMaps = [group.Tasks.find(({ Name }) => Name === task)?.Config?.port_map ?? []].flat();
    const portMap: Record<string, string> = Object.fromEntries(portMaps.flatMap(Object.entries));
    // The ports of a task's own network come first.
    const near = [...ports.filter((it) => it.task !== "" && it.task === task), ...ports.filter((it) => it.task === "")];
    return { service, written, task, ports: near, node, driver: driverOf(task), portMap };
  };
  return [
    ...group.Services.map((service) => placed(service, "")),
    ...group.Tasks.flatMap((task) => task.Services.map((service) => placed(service, task.Name))),
  ];
}

export function plansOf(placed: PlacedService): CheckPlan[] {
  return placed.service.Checks.map((check) => planOf(placed, check));
}

function planOf(placed: PlacedService, check: ServiceCheck): CheckPlan {
  const { service, written, task } = placed;
  const { Limit = 0, Grace = 0, IgnoreWarnings: ignoresWarnings = false } = check.CheckRestart ?? {};
  const runsIn = check.TaskName || service.TaskName || task;
  const plan = {
    check: check.Name,
    service: service.Name,
    serviceKey: checkedService(task, written),
    provider: service.Provider,
    task,
    mode: check.OnUpdate === "ignore" ? ("readiness" as const) : ("healthiness" as const),
    question: questionOf(check, runsIn, placed),
    intervalMs: (check.Interval || INTERVAL_NS) / 1e6,
    timeoutMs: (check.Timeout || TIMEOUT_NS) / 1e6,
    restart: Limit > 0 ? { limit: Limit, graceMs: Grace / 1e6, task: runsIn, ignoresWarnings } : undefined,
  };
  return { key: JSON.stringify(plan), ...plan };
}

interface Place {
  readonly host: string;
  readonly port: number;
}

function questionOf(check: ServiceCheck, task: string, placed: PlacedService): Question {
  const place = addressOf(placed, check);
  switch (check.Type.toLowerCase()) {
    case "http":
      return httpQuestion(check, place, placed.service.Provider === "consul");
    case "grpc": {
      const { GRPCUseTLS: tls, GRPCService, TLSSkipVerify } = check;
      return { kind: "grpc", ...place, tls, verify: !TLSSkipVerify, service: GRPCService };
    }
    case "script": {
      const command = [check.Command, ...check.Args];
      return { kind: "script", task, command, warningIsWell: check.OnUpdate === "ignore_warnings" };
    }
    default:
      return { kind: "tcp", ...place };
  }
}

function httpQuestion(check: ServiceCheck, place: Place, isStrict: boolean): Question {
  const headers = Object.entries(check.Header).map(([name, { Values }]) => [name, Values] as const);
  return {
    kind: "http",
    ...place,
    tls: check.Protocol === "https",
    method: check.Method || "GET",
    verify: !check.TLSSkipVerify,
    path: check.Path || "/",
    headers: Object.fromEntries(headers),
    body: check.Body,
    serverName: check.TLSServerName,
    isStrict,
  };
}

/** The task's address and port in its driver's network. Undefined unless the address mode selects that network. */
export function driverPlace(placed: PlacedService, mode: string, label: string): Place | undefined {
  const { service, driver, ports, portMap = {} } = placed;
  const isAuto = (mode === "" || mode === "auto") && service.Address === "";
  if (driver === undefined || !(mode === "driver" || (isAuto && driver.isAdvertised))) return undefined;
  const port = ports.find((it) => it.label === label);
  return { host: driver.address, port: Number(own(portMap, label)) || port?.to || port?.value || Number(label) || 0 };
}

/** The address and port to register. `inside` is the allocation's address in the group's network, or empty. */
export function servicePlace(placed: PlacedService, inside: string): Place {
  const { service, ports, node } = placed;
  const ofDriver = driverPlace(placed, service.AddressMode, service.PortLabel);
  if (ofDriver !== undefined) return ofDriver;
  const port = ports.find(({ label }) => label === service.PortLabel);
  const isInside = inside !== "" && ["alloc", "driver"].includes(service.AddressMode);
  const number = /^\d+$/.test(service.PortLabel) ? Number(service.PortLabel) : 0;
  return {
    host: service.Address || (isInside ? inside : (port?.hostIp ?? nodeAddress(node))),
    port: port === undefined ? number : isInside && port.to > 0 ? port.to : port.value,
  };
}

function addressOf(placed: PlacedService, check: ServiceCheck): Place {
  const { service, ports, node } = placed;
  const label = check.PortLabel || service.PortLabel;
  const ofDriver = driverPlace(placed, check.AddressMode || "host", label);
  if (ofDriver !== undefined) return ofDriver;
  const port = ports.find((it) => it.label === label);
  const number = /^\d+$/.test(label) ? Number(label) : 0;
  // A check without `address_mode` probes the host address, even if the service advertises the allocation's address.
  if (check.AddressMode.startsWith("alloc")) return { host: "", port: port?.to || port?.value || number };
  return { host: service.Address || port?.hostIp || nodeAddress(node), port: port?.value ?? number };
}

export function nodeAddress({ Attributes }: Node): string {
  return Attributes["unique.network.ip-address"] || "127.0.0.1";
}

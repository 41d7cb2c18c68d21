// The checks that a group asks its node to make. Pure.
import { checkedService, type GivenPort, givenPorts, own } from "@steppe/model";
import type { AssignedAllocation, Node, Service, ServiceCheck, TaskGroup } from "@steppe/proto";
import type { DriverNetwork } from "../drivers/driver.ts";
import type { Variables } from "../drivers/interpolate.ts";
import { interpolateService } from "./interpolate-service.ts";

/** What is asked, of whom. An empty `host` is the allocation's own address in the group's network. */
export type Question =
  | { readonly kind: "tcp"; readonly host: string; readonly port: number }
  | {
      readonly kind: "http";
      readonly host: string;
      readonly port: number;
      readonly tls: boolean;
      /** Whether to ask who signed the certificate. */
      readonly verify: boolean;
      readonly path: string;
      readonly method: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly body: string;
      /** For the certificate; empty: the host's. */
      readonly serverName?: string;
      /** As Consul judges: only 2xx is well, and 429 is a warning. */
      readonly isStrict?: boolean;
    }
  | {
      readonly kind: "grpc";
      readonly host: string;
      readonly port: number;
      readonly tls: boolean;
      readonly verify: boolean;
      /** Empty: the server as a whole. */
      readonly service: string;
    }
  /** A command in a task that is well when it exits with 0. */
  | {
      readonly kind: "script";
      readonly task: string;
      readonly command: readonly string[];
      readonly warningIsWell: boolean;
    };

export interface CheckPlan {
  /** Of what the check says and where it stands: a check that changed is another one. */
  readonly key: string;
  readonly check: string;
  readonly service: string;
  /** The service as servers know it. */
  readonly serviceKey: string;
  readonly provider: string;
  /** The task whose service it is; empty for the group's own. */
  readonly task: string;
  /** Failing, it keeps a rollout waiting (`healthiness`) or does not (`readiness`). */
  readonly mode: "healthiness" | "readiness";
  readonly question: Question;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly restart: RestartOnFailure | undefined;
}

export interface RestartOnFailure {
  /** Failures in a row that lead to a restart, from 1 on. */
  readonly limit: number;
  /** From a task's start on, failures do not count for so long. */
  readonly graceMs: number;
  /** Empty: all tasks of the group. */
  readonly task: string;
  readonly ignoresWarnings: boolean;
}

const INTERVAL_NS = 10e9;
const TIMEOUT_NS = 2e9;

/** A service of a group or of one of its tasks, with what its ports are read by. */
export interface PlacedService {
  /** Interpolated. */
  readonly service: Service;
  /** As the job has it, and servers know it. */
  readonly written: Service;
  /** Empty for the group's own. */
  readonly task: string;
  readonly ports: readonly GivenPort[];
  readonly node: Node;
  /** Of its task, while that runs. */
  readonly driver?: DriverNetwork | undefined;
  /** The older form of `to`, in the task's `config`. */
  readonly portMap?: Readonly<Record<string, string>>;
}

/** `variablesOf` a task's, or of the group where its name is empty. */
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

/** Where the task is in its driver's network, if the address mode means that. */
export function driverPlace(placed: PlacedService, mode: string, label: string): Place | undefined {
  const { service, driver, ports, portMap = {} } = placed;
  const isAuto = (mode === "" || mode === "auto") && service.Address === "";
  if (driver === undefined || !(mode === "driver" || (isAuto && driver.isAdvertised))) return undefined;
  const port = ports.find((it) => it.label === label);
  return { host: driver.address, port: Number(own(portMap, label)) || port?.to || port?.value || Number(label) || 0 };
}

/** What a service is registered with. `inside`: the address in the group's own network, if it has one. */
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
  // A check that says nothing asks the host, also where others are told the allocation's address.
  if (check.AddressMode.startsWith("alloc")) return { host: "", port: port?.to || port?.value || number };
  return { host: service.Address || port?.hostIp || nodeAddress(node), port: port?.value ?? number };
}

export function nodeAddress({ Attributes }: Node): string {
  return Attributes["unique.network.ip-address"] || "127.0.0.1";
}

import { noQuorum } from "@steppe/log";
import { formatDuration, fromJson, MILLISECOND, own, parseDuration, quote, SteppeError, toJson } from "@steppe/model";
import {
  AutopilotConfiguration,
  type LogReplica,
  type LogResponse,
  type Member,
  PreemptionConfig,
  type SchedulerConfiguration,
  StatusRequest,
} from "@steppe/proto";
import { foundAt } from "@steppe/server";
import { management, on } from "../access/rules.ts";
import { boolField, type Fields } from "../http/body.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { META_FIELDS, metaFields } from "../http/meta.ts";
import { hasParam, type Params } from "../http/params.ts";
import { fields, noBody, returning } from "../http/replies.ts";
import type { Described, ObjectShape } from "../http/shape.ts";
import { requiredBody, targetOf } from "../http/target.ts";
import type { Methods } from "../method.ts";

/** Reported only for compatibility: the newest Raft protocol version that Nomad's clients know. */
const RAFT_PROTOCOL = "3";
const IF_UNCHANGED = "Check-and-set: update only if the current ModifyIndex equals this value.";
const CAS = { CheckIndex: ["cas", hasParam, IF_UNCHANGED], ModifyIndex: ["cas", casParam, IF_UNCHANGED] } as const;

const AUTOPILOT: ObjectShape = {
  name: "AutopilotConfiguration",
  of: "AutopilotConfiguration",
  fields: {
    LastContactThreshold: ["string", "How long a healthy log replica can be silent, as a duration such as `200ms`."],
    ServerStabilizationTime: ["string", "How long a new server must be healthy, as a duration such as `10s`."],
  },
};

const NAME: Described = ["string", "Name of the replica."];
const RAFT_SERVER: ObjectShape = {
  name: "RaftServer",
  of: "LogReplica",
  without: ["Name"],
  fields: {
    ID: NAME,
    Node: NAME,
    Voter: ["bool", "Always true."],
    RaftProtocol: ["string", "Always `3`, which Nomad's clients expect."],
    Spare: ["bool", "Whether it holds no replica of the log, and votes only in NATS's metadata group."],
  },
};

const RAFT: ObjectShape = {
  name: "RaftConfiguration",
  description: "The replicas of the region's log.",
  fields: {
    Index: ["int64", "The log's last index."],
    Servers: [{ list: RAFT_SERVER }, "The replicas, then the spares."],
  },
};

export const operator = {
  getSchedulerConfiguration: {
    kind: "read",
    summary: "Read the scheduler configuration",
    access: on("operator", "read"),
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/operator/scheduler/configuration",
      reply: returning(
        { fields: { SchedulerConfig: ["SchedulerConfiguration"], ...META_FIELDS } },
        ({ SchedulerConfig = {}, Meta }) => {
          const meta = metaFields(Meta && { ...Meta, LastContact: Math.floor(Meta.LastContact / MILLISECOND) });
          return `{"SchedulerConfig":${toJson("SchedulerConfiguration", SchedulerConfig)},${meta}}`;
        },
      ),
    },
    handle: (_, call) =>
      call.read({ kind: "table", id: "operator" }, ({ schedulerConfiguration: SchedulerConfig }) =>
        foundAt(call.view, "operator", SchedulerConfig.ModifyIndex, { SchedulerConfig }),
      ),
  },

  setSchedulerConfiguration: {
    kind: "write",
    summary: "Update the scheduler configuration",
    access: on("operator", "write"),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/operator/scheduler/configuration",
      params: CAS,
      body: "SchedulerConfiguration",
      async request(http) {
        const message = "SchedulerConfiguration";
        const Config = fromJson<SchedulerConfiguration>(message, await requiredBody(http), message);
        Config.PreemptionConfig ??= PreemptionConfig.create();
        return { Config };
      },
      reply: fields("Updated", "Index"),
    },
    handle({ Config, CheckIndex, ModifyIndex }, call) {
      if (Config === undefined) throw new SteppeError("invalid", "scheduler configuration must be specified");
      return call.write("SetSchedulerConfiguration", { Config, CheckIndex, ModifyIndex });
    },
  },

  getAutopilotConfiguration: {
    kind: "read",
    summary: "Read the autopilot configuration",
    access: on("operator", "read"),
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/operator/autopilot/configuration",
      reply: returning(AUTOPILOT, ({ Config = AutopilotConfiguration.create() }) => {
        const LastContactThreshold = formatDuration(Config.LastContactThreshold);
        const ServerStabilizationTime = formatDuration(Config.ServerStabilizationTime);
        return JSON.stringify({ ...Config, LastContactThreshold, ServerStabilizationTime });
      }),
    },
    handle: (_, call) =>
      call.read({ kind: "table", id: "operator" }, ({ autopilotConfiguration: Config }) =>
        foundAt(call.view, "operator", Config.ModifyIndex, { Config }),
      ),
  },

  setAutopilotConfiguration: {
    kind: "write",
    summary: "Update the autopilot configuration",
    access: on("operator", "write"),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT /v1/operator/autopilot/configuration",
      params: CAS,
      request: async (http) => ({ Config: autopilotOf(await requiredBody(http)) }),
      body: AUTOPILOT,
      reply: returning("bool", ({ Updated }) => JSON.stringify(Updated)),
    },
    handle({ Config, CheckIndex, ModifyIndex }, call) {
      if (Config === undefined) throw new SteppeError("invalid", "autopilot configuration must be specified");
      return call.write("SetAutopilotConfiguration", { Config, CheckIndex, ModifyIndex });
    },
  },

  log: {
    kind: "read",
    summary: "List the region's log replicas and spare NATS nodes as Raft peers",
    access: on("operator", "read"),
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/operator/raft/configuration",
      name: "operator.raftConfiguration",
      reply: returning(RAFT, (log) => JSON.stringify({ Index: log.Index, Servers: raftServers(log) })),
    },
    async handle({ CheckHealth }, call, { replica: { view }, inspector }) {
      const inspected = await inspector.inspect(CheckHealth, call.signal);
      return { Index: Math.max(view.index, 1), ...inspected };
    },
  },

  transferLeadership: {
    kind: "write",
    summary: "Transfer leadership to the given server, or to the first that claims the lease",
    access: management,
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/operator/raft/transfer-leadership",
      otherParams: {
        id: "ID of the server that becomes leader.",
        address: "gRPC address of the server that becomes leader.",
      },
      request(http) {
        const { id = "", address = "" } = http.params;
        if (id !== "" && address !== "") throw new SteppeError("invalid", "must specify either id or address");
        return { Successor: successorOf(http, targetOf(http).Region || http.deps.region, id || address) };
      },
      reply: noBody,
    },
    async handle({ Successor }, call) {
      const { lease } = call.view;
      if (lease === undefined) throw noQuorum();
      if (Successor === lease.Holder) return { Index: call.view.index };
      return await call.write("ReleaseLease", { Term: lease.Term, Successor });
    },
  },

  removePeer: {
    kind: "write",
    summary: "Remove a permanently failed server from the log replicas",
    access: management,
    queueable: false,
    authoritative: false,
    worksWithoutQuorum: true,
    http: {
      route: "DELETE /v1/operator/raft/peer",
      otherParams: {
        id: "ID of the log replica, as listed in the Raft configuration.",
        address: "Address of the log replica, as listed in the Raft configuration.",
      },
      request: ({ params: { id = "", address = "" } }) => ({ ID: id, Address: address }),
      reply: noBody,
    },
    async handle({ ID, Address }, call, { replica: { view }, config, logPeers, inspector, serverCalls }) {
      if (ID === "" && Address === "") {
        const text = "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove";
        throw new SteppeError("invalid", text);
      }
      if (ID !== "" && Address !== "") throw new SteppeError("invalid", "Must specify only one of ?id or ?address");
      const wanted = ID || Address;
      const { Members = [] } = logPeers ? await serverCalls.members(StatusRequest.create(), call) : {};
      const member = Members.find((it) => it.Region === config.region && isNamed(it, wanted));
      const name = member?.Name ?? wanted;
      // A server that has left counts as removed: autopilot may have removed it just before this request.
      if ((await logPeers?.removePeer(name)) || member?.Status === "left") return { Index: view.index };
      const { Replicas } = await inspector.inspect(false, call.signal);
      const problem = Replicas.some((it) => it.Name === name || it.Address === name)
        ? "the log replicas are external NATS servers; remove one with: nats server raft peer-remove"
        : `${ID === "" ? "address" : "id"} ${quote(wanted)} was not found in the Raft configuration`;
      throw new SteppeError("refused", problem);
    },
  },
} satisfies Partial<Methods<"operator">>;

function casParam({ cas = "0" }: Params): number {
  if (/^\d+$/.test(cas) && Number(cas) < 2 ** 64) return Number(cas);
  throw new SteppeError("invalid", `Error parsing cas value: ${JSON.stringify(cas)} is not an index`);
}

function autopilotOf(body: Fields): AutopilotConfiguration {
  return {
    ...AutopilotConfiguration.create(),
    CleanupDeadServers: boolField("AutopilotConfiguration", body, "CleanupDeadServers"),
    LastContactThreshold: durationField(body, "LastContactThreshold"),
    MaxTrailingLogs: countField(body, "MaxTrailingLogs"),
    MinQuorum: countField(body, "MinQuorum"),
    ServerStabilizationTime: durationField(body, "ServerStabilizationTime"),
    EnableRedundancyZones: boolField("AutopilotConfiguration", body, "EnableRedundancyZones"),
    DisableUpgradeMigration: boolField("AutopilotConfiguration", body, "DisableUpgradeMigration"),
    EnableCustomUpgrades: boolField("AutopilotConfiguration", body, "EnableCustomUpgrades"),
  };
}

/** Accepts nanoseconds, or a Go duration string such as "10s". */
function durationField(body: Fields, name: string): number {
  const value = own(body, name) ?? 0;
  const duration = typeof value === "string" ? parseDuration(value || "0s") : value;
  if (typeof duration === "number" && Number.isSafeInteger(duration) && duration >= 0) return duration;
  throw new SteppeError("invalid", `Error parsing autopilot config: ${name} must be a duration such as "10s"`);
}

function countField(body: Fields, name: string): number {
  const value = own(body, name) ?? 0;
  if (typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 2 ** 31) return value;
  throw new SteppeError("invalid", `Error parsing autopilot config: ${name} must be a whole number`);
}

/** Also lists spares as voters: NATS nodes that hold no replica of the log, but vote in NATS's metadata group. */
function raftServers({ Replicas, Groups: [metadata] }: LogResponse): object[] {
  const spares = metadata?.Members.filter(({ Name }) => !Replicas.some((it) => it.Name === Name)) ?? [];
  const server = ({ Name, Address, Leader, ...progress }: LogReplica, Spare: boolean) => ({
    ID: Name,
    Node: Name,
    Address: Address || Name,
    Leader: Leader && !Spare,
    Voter: true,
    RaftProtocol: RAFT_PROTOCOL,
    ...progress,
    Spare,
  });
  return [...Replicas.map((it) => server(it, false)), ...spares.map((it) => server(it, true))];
}

/** The member name of the live server with this name, ID or address. Empty if `wanted` is empty. */
function successorOf({ deps }: HttpRequest, region: string, wanted: string): string {
  if (wanted === "") return "";
  const found = deps.members().find((it) => it.Region === region && it.Status === "alive" && isNamed(it, wanted));
  if (found !== undefined) return found.Name;
  throw new SteppeError("refused", `no live server of region ${region} has ID or address ${wanted}`);
}

function isNamed({ Name, ID, Address, GrpcPort }: Member, wanted: string): boolean {
  return [Name, ID, `${Address}:${GrpcPort}`].includes(wanted);
}

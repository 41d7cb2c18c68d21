import {
  ApiError,
  type AutopilotHealth,
  type AutopilotReplica,
  type AutopilotServer,
  readText,
} from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { schedulingWarnings } from "../../api/region-hints.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../../output/formatted.ts";
import { type Column, facts, print, printSection, tableOf } from "../../output/print.ts";
import { printProblems } from "../../output/reasons.ts";

const METRICS = { Gauges: {}, Points: {}, Counters: {}, Samples: {} };

export const metrics = apiCommand({
  usage: "operator metrics [options]",
  description: "Prints an agent's metrics, by default as JSON.",
  flags: {
    format: flag.text("prometheus", "Print the metrics in the Prometheus text format."),
    pretty: flag.switch("Indent the JSON output."),
    ...FORMAT_FLAGS,
  },
  async run({ api, flags }) {
    const text = await readText(await api.stream("GET /v1/metrics", { query: { format: flags.format } }));
    const json = flags.format === undefined && (flags.json || flags.pretty);
    if (!(await printFormatted({ json, t: flags.t }, () => JSON.parse(text), METRICS))) print(text.trimEnd());
    return 0;
  },
});

export const autopilot = apiCommand({
  usage: "operator autopilot health [options]",
  description: "Shows the health of a region's servers and log replicas.",
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const health = await api.call("GET /v1/operator/autopilot/health").catch((error: unknown) => {
      // An unhealthy region responds with 429, but the body is still the health report.
      if (!(error instanceof ApiError && error.status === 429 && error.body !== undefined)) throw error;
      return error.body as AutopilotHealth;
    });
    if (await printFormatted(flags, health)) return 0;
    // "Healthy" concerns only the servers and the log.
    printProblems(await schedulingWarnings(api, [undefined]), process.stderr);
    print(
      facts([
        ["Healthy", health.Healthy],
        ["Failure Tolerance", health.FailureTolerance],
        ["Log Sync", health.LogSync ?? "unknown"],
      ]),
    );
    const columns: Column<AutopilotServer | AutopilotReplica>[] = [
      ["Name", (it) => it.Name],
      ["Leader", (it) => it.Leader],
      ["Healthy", (it) => it.Healthy],
    ];
    const hasProblems = health.Servers.some(({ Problem }) => Problem);
    printSection("Servers", tableOf(health.Servers, [...columns, ["Problem", (it) => it.Problem, hasProblems]]));
    const slow = health.Servers.flatMap(({ Name, SlowDisks = [] }) => SlowDisks.map((it) => `${Name}: ${it}`));
    if (slow.length > 0) printSection("Slow Disks", slow.join("\n"));
    const expiring = health.Servers.flatMap(({ Name, ExpiringCertificates = [] }) =>
      ExpiringCertificates.map((it) => `${Name}: ${it}`),
    );
    if (expiring.length > 0) printSection("Expiring Certificates", expiring.join("\n"));
    printSection("Log Replicas", tableOf(health.LogReplicas, columns));
    const degraded = (health.Groups ?? [])
      .map(({ Name, Size, Members }) => ({ Name, Size, healthy: Members.filter((it) => it.Healthy).length }))
      .filter(({ Size, healthy }) => healthy < Size);
    if (degraded.length === 0) return 0;
    printSection(
      "Degraded NATS Groups",
      tableOf(degraded, [
        ["Name", (it) => it.Name],
        ["Healthy Members", (it) => it.healthy],
      ]),
    );
    return 0;
  },
});

export const listPeers = apiCommand({
  usage: "operator raft list-peers [options]",
  description: `Lists a region's log replicas: its NATS nodes, or the server that has an embedded log. A spare is a server's
  NATS node that holds no replica.`,
  flags: FORMAT_FLAGS,
  async run({ api, flags }) {
    const { Servers } = await api.call("GET /v1/operator/raft/configuration");
    const listed = tableOf(Servers, [
      ["Node", (it) => it.Node],
      ["State", (it) => (it.Offline ? "offline" : it.Spare ? "spare" : it.Leader ? "leader" : "follower")],
      ["Current", (it) => it.Current],
      ["Lag", (it) => it.Lag],
    ]);
    if (!(await printFormatted(flags, Servers))) print(listed);
    return 0;
  },
});

export const transferLeadership = apiCommand({
  usage: "operator raft transfer-leadership [options]",
  description: "Transfers the leadership of a region to another server.",
  flags: {
    "peer-id": flag.text(
      "ID",
      "ID of the server that becomes the leader. Default: the first other server to take the lease.",
    ),
    "peer-address": flag.text("HOST:PORT", "gRPC address of that server, as an alternative to -peer-id."),
  },
  maxNames: 0,
  async run({ api, flags }) {
    await api.call("PUT /v1/operator/raft/transfer-leadership", {
      query: { id: flags["peer-id"], address: flags["peer-address"] },
    });
    print("Transferred leadership");
    return 0;
  },
});

export const removePeer = apiCommand({
  usage: "operator raft remove-peer [options]",
  description: `Removes a permanently failed server from its region's log replicas, so that a new server can take its
  place. Autopilot does this by itself unless cleanup_dead_servers is false.`,
  flags: {
    "peer-id": flag.text("ID", 'Name of the server, as shown by "steppe operator raft list-peers". Required.'),
    "peer-address": flag.text("ADDRESS", "Same as -peer-id."),
  },
  maxNames: 0,
  async run({ api, flags }) {
    const id = flags["peer-id"] ?? flags["peer-address"];
    if (id === undefined) throw new UsageError("-peer-id is required");
    await api.call("DELETE /v1/operator/raft/peer", { query: { id } });
    print(`Removed peer with id "${id}"`);
    return 0;
  },
});

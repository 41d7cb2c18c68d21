import { performance } from "node:perf_hooks";
import type { AgentInformation, Gauge, GaugeTable, MetricsSnapshot } from "@steppe/http";
import { type Clock, formatTime } from "@steppe/model";
import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import type { Member } from "@steppe/proto";
import type { Figures } from "@steppe/server";
import { formatEndpoint } from "@steppe/server";
import type { CertificateExpiry } from "./certificate-expiry.ts";
import type { AgentConfig } from "./config/index.ts";

/** The current value of one gauge. */
export interface Reading {
  /** The full metric name: Nomad's where it has the metric (`nomad.nomad.*` for servers), otherwise `steppe.*`. */
  readonly name: string;
  readonly value: number;
  readonly labels?: Readonly<Record<string, string>>;
}

export interface InformationSources {
  readonly config: AgentConfig;
  readonly clock: Clock;
  member(): Member;
  /** Each health check returns undefined if this agent does not have that role. */
  serverHealth(): Promise<{ ok: boolean; message: string }> | undefined;
  clientHealth(): { ok: boolean; message: string } | undefined;
  /** The `stats` of /v1/agent/self, by section. */
  stats(): Readonly<Record<string, Readonly<Record<string, string>>>>;
  readings(): Promise<readonly Reading[]>;
  jobGauges(): GaugeTable;
  readonly figures: Pick<Figures, "counters" | "samples">;
  readonly certificates: Pick<CertificateExpiry, "health" | "readings">;
}

/** Builds the responses of /v1/agent/self, /v1/agent/health and /v1/metrics. */
export function agentInformation(sources: InformationSources): AgentInformation {
  return {
    self: () => selfBody(sources),
    async health() {
      const server = await sources.serverHealth();
      const client = sources.clientHealth();
      const { certificates } = sources;
      return {
        ...(server && { server: certificates.health(server) }),
        ...(client && { client: certificates.health(client) }),
      };
    },
    metrics: () => metricsBody(sources),
  };
}

function selfBody({ config, member, stats }: InformationSources): object {
  const { name, region, datacenter, dataDir, bindAddr, ports, logLevel, server, client, nats } = config;
  const { addresses, advertise, acl, tls } = config;
  const own = member();
  return {
    config: {
      Name: name,
      NodeName: name,
      Region: region,
      Datacenter: datacenter,
      DataDir: dataDir,
      BindAddr: bindAddr,
      LogLevel: logLevel.toUpperCase(),
      LogJson: config.logJson,
      DevMode: config.dev,
      EnableDebug: config.enableDebug,
      Ports: { HTTP: ports.http, RPC: ports.rpc },
      Addresses: { HTTP: [addresses.http, ...config.moreHttpAddresses].join(" "), RPC: addresses.rpc },
      AdvertiseAddrs: { HTTP: formatEndpoint(advertise.http), RPC: formatEndpoint(advertise.rpc) },
      Server: {
        Enabled: server.enabled,
        NumSchedulers: server.numSchedulers,
        AuthoritativeRegion: acl.authoritativeRegion,
      },
      Client: {
        Enabled: client.enabled,
        NodeClass: client.nodeClass,
        NodePool: client.nodePool,
        Servers: client.servers,
        Meta: client.meta,
      },
      TLSConfig: {
        EnableHTTP: tls?.http ?? false,
        EnableRPC: tls?.rpc ?? false,
        VerifyHTTPSClient: tls?.verifyHttpsClient ?? false,
      },
      Telemetry: {
        PrometheusMetrics: true,
        PublishNodeMetrics: true,
        PublishAllocationMetrics: config.publishesAllocationMetrics,
      },
      Consuls: config.consul ? [{ Name: "default", Addr: config.consul.address }] : [],
      Vaults: config.vault ? [{ Name: "default", Enabled: true, Addr: config.vault.address }] : [],
      Nats: nats === undefined ? null : { Replicas: nats.replicas },
      Version: { Version: API_VERSION, VersionMetadata: `steppe-${STEPPE_VERSION}` },
      ACL: { Enabled: acl.enabled },
    },
    member: { Name: own.Name, Addr: own.Address, Port: own.GrpcPort, Status: own.Status, Tags: own.Tags },
    stats: { ...stats(), runtime: { version: process.version, arch: process.arch, kernel: process.platform } },
  };
}

export async function metricsBody({
  clock,
  readings,
  jobGauges,
  config,
  figures,
  certificates,
}: Pick<
  InformationSources,
  "clock" | "readings" | "jobGauges" | "config" | "figures" | "certificates"
>): Promise<MetricsSnapshot> {
  const { rss, heapUsed } = process.memoryUsage();
  const cpu = process.cpuUsage();
  const own: Reading[] = [
    { name: "nomad.runtime.sys_bytes", value: rss },
    { name: "nomad.runtime.alloc_bytes", value: heapUsed },
    { name: "steppe.runtime.rss_bytes", value: rss },
    { name: "steppe.runtime.cpu_seconds", value: (cpu.user + cpu.system) / 1e6 },
    { name: "steppe.runtime.uptime_seconds", value: process.uptime() },
    { name: "steppe.runtime.event_loop_utilization", value: performance.eventLoopUtilization().utilization },
  ];
  const gauges = [...own, ...certificates.readings(), ...(await readings())].map(
    ({ name, labels, value }): Gauge => ({ Name: name, Labels: { host: config.name, ...labels }, Value: value }),
  );
  const labels = { host: config.name };
  const sampled = { Counters: figures.counters(labels), Samples: figures.samples(labels) };
  return { Timestamp: goTime(clock.wallNs()), Gauges: gauges, Table: jobGauges(), Points: [], ...sampled };
}

/** Formats a time as Nomad does: `2006-01-02 15:04:05 +0000 UTC`. */
function goTime(ns: number): string {
  return `${formatTime(Math.floor(ns / 1e9) * 1e9)
    .replace("T", " ")
    .replace("Z", "")} +0000 UTC`;
}

// Writes docs/configuration.md out of the table of options: `npm run docs`. A test compares the two.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { DEFAULTS } from "../packages/agent/src/config/defaults.ts";
import { OPTIONS, type Option, type Table } from "../packages/agent/src/config/options.ts";

const { server, client, acl, keyring, nats } = DEFAULTS;

/** What each option does, and its default where there is one. An option without a row here fails the test. */
const ABOUT: Readonly<Record<string, string | readonly [about: string, standard: string]>> = {
  name: ["Name of this agent, unique in its region.", "host name"],
  region: ["The region that this agent belongs to.", DEFAULTS.region],
  datacenter: ["The datacenter of the node.", DEFAULTS.datacenter],
  data_dir: "Where everything is kept; absolute. Needed unless `-dev`.",
  bind_addr: [
    "Address to listen on. Every address may be a go-sockaddr template, such as `{{ GetPrivateIP }}`.",
    `${DEFAULTS.bindAddr}; \`-dev\`: 127.0.0.1`,
  ],
  log_level: ["`trace`, `debug`, `info`, `warn`, `error` or `off`.", `${DEFAULTS.logLevel}; \`-dev\`: debug`],
  log_json: ["JSON on a terminal, too.", "false"],
  http_api_response_headers: "Sent with every reply.",
  http_host_names: "Names that requests over loopback may call this agent by, beside its own and `localhost`.",
  enable_debug: ["Serves profiles and facts of the host.", "false; `-dev`: true"],

  "ports.http": ["HTTP API. 0: the system chooses.", `${DEFAULTS.httpPort}`],
  "ports.rpc": ["gRPC.", `${DEFAULTS.rpcPort}`],
  "ports.serf": [
    "Between the servers of a [replicated region](replicated-region.md), for their NATS.",
    `${DEFAULTS.serfPort}`,
  ],
  "addresses.http": ["Addresses to listen on for HTTP, divided by spaces.", "`bind_addr`"],
  "addresses.rpc": ["Address to listen on for gRPC.", "`bind_addr`"],
  "addresses.serf": ["Address to listen on at `ports.serf`.", "`bind_addr`"],
  "advertise.http": ["`host` or `host:port` that others are told.", "what it listens on"],
  "advertise.rpc": ["The same for gRPC.", "what it listens on"],
  "advertise.serf": ["The same for `ports.serf`.", "what it listens on, or the host of `advertise.rpc`"],

  "server.enabled": ["Runs a server.", "false; `-dev`: true"],
  "server.join":
    "gRPC addresses of servers of any region. `start_join`, `retry_join` and `server_join` mean the same, except in a [replicated region](replicated-region.md#addresses), where they name gossip addresses, as in Nomad.",
  "server.encrypt":
    "Key by which the servers of a [replicated region](replicated-region.md#credentials) know each other: 16, 24 or 32 bytes in base64.",
  "server.authoritative_region": ["Where policies, roles and global tokens are written.", "the own region"],
  "server.bootstrap_expect":
    "Servers of the region that have to be there before its log is made, or made again when NATS lost it. Above 1 and without a `nats` block, each server runs its own nats-server.",
  "server.durability": [
    "`journal`: a write is acknowledged once it is on this server's disk, too; `log`: NATS alone is trusted ([durability](durability.md)).",
    server.durability,
  ],
  "server.lease_ttl": ["How long scheduling pauses at most when the leader dies.", time(server.leaseTtlMs)],
  "server.num_schedulers": ["Workers inside the server process; 0: worker processes do it.", `${server.numSchedulers}`],
  "server.enabled_schedulers": ["What those workers schedule.", server.enabledSchedulers.join(", ")],
  "server.warm_up": [
    "Serves requests of its own for so long before it starts, to be fast from the first one on.",
    "0s",
  ],
  "server.heartbeat_grace": ["How much later than its TTL a heartbeat may come.", time(server.heartbeatGraceMs)],
  "server.min_heartbeat_ttl": ["Shortest time between heartbeats of a node.", time(server.minHeartbeatTtlMs)],
  "server.max_heartbeats_per_second": [
    "The TTL grows with the number of nodes so that no more come in.",
    `${server.maxHeartbeatsPerSecond}`,
  ],
  "server.failover_heartbeat_ttl": ["TTL of all nodes after a change of leader.", time(server.failoverHeartbeatTtlMs)],
  "server.eval_nack_timeout": [
    "A worker that is silent for so long loses its evaluation.",
    time(server.evalNackTimeoutMs),
  ],
  "server.eval_delivery_limit": [
    "After so many failed deliveries an evaluation has failed.",
    `${server.evalDeliveryLimit}`,
  ],
  "server.job_default_priority": ["Priority of a job that names none.", `${server.jobDefaultPriority}`],
  "server.job_max_priority": ["Highest priority that a job may have.", `${server.jobMaxPriority}`],
  "server.job_max_count": ["Allocations that one job may ask for.", `${server.jobMaxCount}`],
  "server.job_max_source_size": [
    "Of a job's source, what is larger is not kept. No more than the default; `0`: none is kept.",
    `${server.jobMaxSourceBytes} bytes`,
  ],
  "server.snapshot_entries": [
    "A snapshot is made, and the log cut, after so many entries,",
    `${server.snapshotEntries}`,
  ],
  "server.snapshot_bytes": [
    "or so many bytes of them (as many as the last snapshot has, if more),",
    `${server.snapshotBytes}`,
  ],
  "server.snapshot_age": ["or so long, whichever comes first.", time(server.snapshotAgeMs)],
  "server.job_gc_interval": ["Time between two removals of what has ended.", time(server.gc.intervalMs)],
  "server.job_gc_threshold": ["Dead jobs this old are removed with all they had.", time(server.gc.jobMs)],
  "server.eval_gc_threshold": ["Evaluations and allocations that ended so long ago.", time(server.gc.evaluationMs)],
  "server.batch_eval_gc_threshold": ["The same of batch jobs that are still there.", time(server.gc.batchEvaluationMs)],
  "server.deployment_gc_threshold": ["Ended deployments that no live allocation is of.", time(server.gc.deploymentMs)],
  "server.node_gc_threshold": ["Nodes that are down and run nothing.", time(server.gc.nodeMs)],
  "server.acl_token_gc_threshold": ["Tokens that expired so long ago.", time(acl.tokenGcMs)],

  "server.root_key_rotation_threshold": ["How long a key of the keyring is used.", time(keyring.rotationMs)],
  "server.root_key_gc_threshold": ["Keys this old that nothing needs are removed.", time(keyring.gcMs)],
  "server.oidc_issuer":
    "Address at which others find `/.well-known/openid-configuration`; `iss` of the identities of tasks.",

  "server.client_introduction.enforcement": [
    "What happens to a new node without a token from `steppe node intro create`: `none`, `warn` or `strict`, which refuses it.",
    server.introduction.enforcement,
  ],
  "server.client_introduction.default_identity_ttl": [
    "How long such a token is valid that asks for no time.",
    time(server.introduction.defaultTtlMs),
  ],
  "server.client_introduction.max_identity_ttl": ["The longest.", time(server.introduction.maxTtlMs)],

  "client.enabled": ["Runs a node agent.", "false; `-dev`: true"],
  "client.servers": "gRPC addresses of servers of this region. Not needed where the process is a server itself.",
  "client.node_class": "Class of the node, for constraints.",
  "client.node_pool": ["Pool of the node.", client.nodePool],
  "client.meta": "Metadata of the node, for constraints.",
  "client.options": "Options of drivers and fingerprints, such as `driver.allowlist`.",
  "client.alloc_dir": ["Directories of allocations; absolute.", "`alloc` in `data_dir`"],
  "client.state_dir": ["What the node agent remembers; absolute.", "`client` in `data_dir`"],
  "client.reserved.cpu": "MHz kept from jobs.",
  "client.reserved.memory": "MB kept from jobs.",
  "client.reserved.disk": "MB kept from jobs.",
  "client.reserved.reserved_ports": 'Ports kept from jobs, as in `"22,8500-8600"`.',
  "client.cpu_total_compute": ["MHz of the node.", "measured"],
  "client.memory_total_mb": ["Memory of the node.", "measured"],
  "client.disk_total_mb": ["Disk of the node.", "measured"],
  "client.disk_free_mb": ["Free disk of the node.", "measured"],
  "client.network_interface": ["Interface whose addresses tasks get.", "the one with the default route"],
  "client.max_kill_timeout": ["No task may ask for longer to end.", time(client.maxKillTimeoutMs)],
  "client.min_dynamic_port": ["First port given to tasks.", `${client.dynamicPortMin}`],
  "client.max_dynamic_port": ["Last port given to tasks.", `${client.dynamicPortMax}`],
  "client.cni_path": ["Folders of CNI plugins, divided by colons ([networks](drivers.md#networks)).", client.cniPath],
  "client.cni_config_dir": ["Where groups' `cni/NAME` are described.", client.cniConfigDir],
  "client.host_volumes_dir": ["Where [dynamic host volumes](volumes.md) are made.", "`<data_dir>/host_volumes`"],
  "client.host_volume_plugin_dir": ["Programs that make them.", "`<data_dir>/host_volume_plugins`"],
  "client.common_plugin_dir": ["Its `secrets/` has providers for `secret` blocks.", "`<data_dir>/common_plugins`"],
  "client.artifact.set_environment_variables":
    "Variables of the agent that downloads get, divided by commas: `HTTPS_PROXY`, `SSL_CERT_FILE` and the like.",
  "client.artifact.decompression_file_count_limit": ["Files that an archive may hold; 0: any number.", "4096"],
  "client.template.vault_retry.attempts": [
    "Retries of a denied or missing secret before a task that waits for it fails; 0: no end.",
    "12",
  ],
  "telemetry.publish_allocation_metrics": [
    "Adds [each task's usage](metrics.md) to the metrics.",
    "false; `-dev`: true",
  ],
  "client.gc_max_allocs": ["Ended allocations kept on the node.", `${client.gcMaxAllocs}`],
  "client.gc_interval": ["Time between two looks at how full the disk is.", time(client.gcIntervalMs)],
  "client.gc_disk_usage_threshold": [
    "Percent of the disk beyond which ended allocations go earlier, oldest first.",
    `${client.gcDiskUsageThreshold}; \`-dev\`: 99`,
  ],
  "client.gc_inode_usage_threshold": ["The same of its inodes.", `${client.gcInodeUsageThreshold}; \`-dev\`: 99`],
  "client.host_volume.NAME.path": "A directory that jobs may mount by this name; absolute.",
  "client.host_volume.NAME.read_only": ["Jobs may only read it.", "false"],
  "client.host_network.NAME.cidr": "Networks whose addresses ports of this name get.",
  "client.host_network.NAME.interface": "The same by interface.",
  "client.host_network.NAME.reserved_ports": "Ports that are taken on them.",

  "worker.enabled": ["Runs a process that only schedules. Needs `nats`.", "false"],

  "nats.servers":
    "Addresses, `nats://`, `tls://` or `host:port`. Without this block the servers keep their log themselves.",
  "nats.replicas": ["Copies of the log: 1, 3 or 5.", `${nats.replicas}`],
  "nats.user": "With `password`.",
  "nats.password": "With `user`.",
  "nats.token": "In place of user and password.",
  "nats.credentials_file": "Absolute path of a credentials file.",
  "nats.tls.ca_file": "Who signs the certificates of NATS nodes.",
  "nats.tls.cert_file": "The certificate shown to them.",
  "nats.tls.key_file": "Its key.",

  "federation.follow": [
    'Regions that this server keeps [copies](regions.md#a-region-that-cannot-be-reached) of, whatever their size; `["*"]`: all, `[]`: none.',
    "those with a small state",
  ],
  "federation.memory": ["Heap of the process that keeps the copies.", "1GiB"],

  "acl.enabled": ["Turns on [access control](access-control.md).", "false"],
  "acl.replication_token": "Secret of a management token, which servers show to those of other regions.",
  "acl.token_min_expiration_ttl": ["Shortest life of a token that expires.", time(acl.tokenMinTtlMs)],
  "acl.token_max_expiration_ttl": ["Longest life of such a token.", time(acl.tokenMaxTtlMs)],

  "tls.http": ["HTTPS in place of HTTP.", "false"],
  "tls.rpc": ["Mutual TLS between servers, regions and node agents.", "false"],
  "tls.ca_file": "Who signs the certificates of all parts.",
  "tls.cert_file": "This agent's certificate.",
  "tls.key_file": "Its key.",
  "tls.tls_min_version": ["`tls12` or `tls13`.", "tls12"],
  "tls.verify_https_client": ["HTTP clients need a certificate.", "false"],
  "tls.verify_server_hostname": ["Certificates have to name role and region.", "true"],

  "consul.address": ["Consul's HTTP API ([what it is used for](drivers.md#consul-and-vault)).", DEFAULTS.consulAddress],
  "consul.token": "Its token.",
  "consul.namespace": "Its namespace, where it has any.",
  "consul.ssl": ["HTTPS where the address has no scheme.", "false"],
  "consul.verify_ssl": ["Its certificate is looked at.", "true"],
  "consul.ca_file": "Who signs its certificate.",
  "consul.cert_file": "The certificate shown to it.",
  "consul.key_file": "Its key.",

  "vault.enabled": ["Tasks get tokens of Vault ([how](drivers.md#consul-and-vault)).", "false"],
  "vault.address": ["Vault's HTTP API.", DEFAULTS.vaultAddress],
  "vault.token": "Makes the tokens of tasks.",
  "vault.namespace": "Its namespace, where it has any.",
  "vault.create_from_role": "Role of tokens whose task names none.",
  "vault.jwt_auth_backend_path": ["Where workload identities log in.", DEFAULTS.vaultJwtPath],
  "vault.default_identity.aud": "Audience of the identity that tasks log in with; without it they have none.",
  "vault.default_identity.ttl": ["How long that lives.", "for ever"],
  "vault.ca_file": "Who signs its certificate.",
  "vault.cert_file": "The certificate shown to it.",
  "vault.key_file": "Its key.",
  "vault.tls_server_name": "The name that its certificate has to have.",
  "vault.tls_skip_verify": ["Its certificate is not looked at.", "false"],

  "limits.http_max_conns_per_client": [
    "Connections of one address; 0: any number.",
    `${DEFAULTS.httpConnsPerClientMax}; \`-dev\`: 0`,
  ],

  "cors.allowed_origins": '`scheme://host:port` of pages that may call the API, or `["*"]`.',
  "cors.allowed_headers": "Headers that they may send beside those of the API.",
  "cors.allow_credentials": ["They may send cookies and client certificates.", "false"],
  "cors.max_age": ["How long a browser may remember this.", time(DEFAULTS.corsMaxAgeMs)],

  "keyring.NAME.key":
    "With the name `aead`: encrypts the [keyring](keyring.md), 32 bytes in base64. Unset: servers keep one in `data_dir`.",
  "keyring.NAME.name":
    "Tells several `aead` blocks apart, as when [changing the key](keyring.md#changing-the-wrapping-key).",
  "keyring.NAME.active": ["`false`: the key opens what it encrypted, and is replaced.", "true"],
  "ui.enabled": ["Serves the [web page](ui.md).", "true"],
  "ui.label.text": "Shown on it beside the name, so that nobody takes one cluster for another.",
  "ui.controls": "Address of the controls of `steppe cluster`, which sets it.",

  "plugin.NAME.config": "Options of the driver NAME ([drivers](drivers.md)).",
};

const INTRODUCTION = `# Configuration

\`steppe agent -config PATH\` reads Nomad's agent files: HCL or JSON, files or folders, as many as are given. Later files win over earlier ones and flags
over files; lists of addresses to join add up. Durations are written like \`"90s"\` or \`"1h30m"\`. What is misspelled is refused with file and line.
[Operations](operations.md) has whole examples.

This page is made from the table that files are read by.
`;

const TYPES = {
  string: "text",
  int: "whole number",
  number: "number",
  bool: "true, false",
  duration: "duration",
  strings: "list",
  "strings+": "list",
  map: "map",
  free: "block",
} as const;

/** Blocks with a section of their own; the rest stands in the first one. */
const SECTIONS = ["server", "client", "nats", "tls", "acl", "consul", "vault", "telemetry"] as const;

export function configurationPage(): string {
  const ofAll = Object.entries(OPTIONS).filter(([name]) => !SECTIONS.some((block) => block === name));
  return [
    INTRODUCTION,
    section("All agents", "", Object.fromEntries(ofAll)),
    ...SECTIONS.map((name) => section(`Block \`${name}\``, name, OPTIONS[name].block)),
  ].join("\n");
}

interface Row {
  readonly path: string;
  readonly option: Exclude<Option, { block: Table } | { labelled: Table }>;
}

function section(title: string, block: string, table: Table): string {
  const rows = rowsOf("", table);
  const served = rows.flatMap(({ path, option }) => (isServed(option) ? [line(block, path, TYPES[option])] : []));
  const reasons = Map.groupBy(
    rows.filter(({ option }) => !isServed(option)),
    ({ option }) => (typeof option === "object" ? option.notNeeded : "not acted on by this version"),
  );
  const without = [...reasons].map(
    ([reason, group]) => `- ${group.map(({ path }) => `\`${path}\``).join(", ")}: ${reason}`,
  );
  const lines = [`## ${title}`, ""];
  if (served.length > 0)
    lines.push("| option | value | default | what it does |", "| --- | --- | --- | --- |", ...served, "");
  if (without.length > 0)
    lines.push("Known from Nomad, and of no effect (a warning at start says so):", "", ...without, "");
  return lines.join("\n");
}

function rowsOf(path: string, table: Table): Row[] {
  return Object.entries(table).flatMap(([name, option]) => {
    const own = path === "" ? name : `${path}.${name}`;
    if (typeof option === "object" && "block" in option) return isAlias(name) ? [] : rowsOf(own, option.block);
    if (typeof option === "object" && "labelled" in option) return rowsOf(`${own}.NAME`, option.labelled);
    return isAlias(name) ? [] : [{ path: own, option }];
  });
}

/** Other ways to write `join` and `servers`, told of there. */
function isAlias(name: string): boolean {
  return ["retry_join", "start_join", "server_join", "retry_max", "retry_interval"].includes(name);
}

function isServed(option: Row["option"]): option is keyof typeof TYPES {
  return typeof option === "string" && option !== "unsupported";
}

function line(block: string, path: string, type: string): string {
  const about = ABOUT[block === "" ? path : `${block}.${path}`];
  if (about === undefined)
    throw new Error(`say in scripts/configuration-page.ts what the option ${block}.${path} does`);
  const [text, standard] = typeof about === "string" ? [about, ""] : about;
  return `| \`${path}\` | ${type} | ${standard} | ${text} |`;
}

function time(ms: number): string {
  const units = [
    [3_600_000, "h"],
    [60_000, "m"],
    [1000, "s"],
  ] as const;
  const [size, unit] = units.find(([length]) => ms % length === 0) ?? [1, "ms"];
  return `${ms / size}${unit}`;
}

if (import.meta.main) {
  writeFileSync(join(import.meta.dirname, "../docs/configuration.md"), configurationPage());
}

// The text of docs/reference/configuration.md, from the table of options. A test compares the two.
import { DEFAULTS, DEV_DEFAULTS } from "../../packages/agent/src/config/defaults.ts";
import type { Ignored, Option, Refused, Table } from "../../packages/agent/src/config/option.ts";
import { OPTIONS, UNSET_BY_ZERO } from "../../packages/agent/src/config/options.ts";

const { server, client, acl, keyring } = DEFAULTS;

/** What each option does, and its default where there is one. An option without a row here fails the test. */
const ABOUT: Readonly<Record<string, string | readonly [about: string, standard: string]>> = {
  name: ["Name of the agent. It must be unique in its region, and may contain spaces.", "the host name"],
  region: ["Region that the agent belongs to.", DEFAULTS.region],
  datacenter: ["Datacenter that the agent belongs to.", DEFAULTS.datacenter],
  data_dir: "Absolute path of the data directory. Required for servers and node agents, except with `-dev`.",
  bind_addr: [
    "Address to listen on, unless `addresses` sets another. Any address but loopback needs `acl.enabled` and `tls.rpc`, or `insecure`.",
    "127.0.0.1; with those options and without `-dev`, 0.0.0.0",
  ],
  insecure: [
    "Listen beyond loopback without ACLs and TLS, and with `-dev` serve the machine's other users. Anyone who reaches the agent has full control.",
    "false",
  ],
  joined: [
    "Take TLS, ACLs and the servers' addresses from `<data_dir>/machine`. `steppe init` and `steppe join` set it.",
    "false",
  ],
  log_level: ["`trace`, `debug`, `info`, `warn`, `error` or `off`.", `${DEFAULTS.logLevel}; \`-dev\`: debug`],
  log_json: ["Log JSON lines even on a terminal. Output to a file or pipe is always JSON.", "false"],
  http_api_response_headers: "Headers to add to every HTTP response.",
  http_host_names:
    "Additional `Host` names to accept without ACLs, or on loopback. IP addresses, `localhost`, the agent's name and advertised host, and the names in its HTTPS certificate are always accepted. Other names are rejected, which prevents DNS rebinding.",
  enable_debug: [
    "Serve `/v1/agent/pprof` and `/v1/agent/host` while ACLs are disabled. With ACLs, the token decides.",
    "false; `-dev`: true",
  ],
  leave_on_interrupt: [
    "On `SIGINT`, a server [leaves its region](../operating/replicated-region.md#add-and-remove-servers) for good, and a node with `drain_on_shutdown` drains.",
    "false",
  ],
  leave_on_terminate: ["The same on `SIGTERM`.", "false"],

  "autopilot.cleanup_dead_servers": [
    "[Remove dead servers](../operating/replicated-region.md#add-and-remove-servers) while `bootstrap_expect` others run. The `autopilot` block applies only if the region's autopilot was never configured; afterwards, use `steppe operator autopilot set-config`.",
    "true",
  ],
  "autopilot.min_quorum": ["Remove no dead server unless at least this many others run.", "0"],
  "autopilot.server_stabilization_time": [
    "How long five servers must have run before the log gets five replicas.",
    "10s",
  ],
  "autopilot.max_trailing_logs": ["A log replica that is more entries behind is unhealthy.", "250"],
  "autopilot.last_contact_threshold": [
    "A log replica that is silent for longer, and for at least 10 s, is unhealthy.",
    "200ms",
  ],

  "ports.http": ["Port of the HTTP API. With 0, the operating system picks a free port.", `${DEFAULTS.httpPort}`],
  "ports.rpc": ["Port for gRPC. With 0, the operating system picks a free port.", `${DEFAULTS.rpcPort}`],
  "ports.serf": [
    "TCP port for NATS traffic between the servers of a [replicated region](../operating/replicated-region.md).",
    `${DEFAULTS.serfPort}`,
  ],
  "addresses.http": ["Addresses to listen on for HTTP, separated by spaces.", "`bind_addr`"],
  "addresses.rpc": ["Address to listen on for gRPC.", "`bind_addr`"],
  "addresses.serf": ["Address to listen on for `ports.serf`.", "`bind_addr`"],
  "advertise.http": [
    "HTTP address to advertise, as `host` or `host:port`. An agent that listens on all interfaces advertises its first private IPv4 address by default, or 127.0.0.1 if it has none.",
    "the listen address",
  ],
  "advertise.rpc": ["gRPC address to advertise, with the same rules as `advertise.http`.", "the listen address"],
  "advertise.serf": [
    "Address to advertise for `ports.serf`. An agent that listens on all interfaces uses the host of `advertise.rpc` by default.",
    "the listen address",
  ],

  "server.enabled": ["Run a server.", "false; `-dev`: true"],
  "server.join":
    "gRPC addresses of servers to join, in [any region](../using/regions.md#joining-regions). `start_join`, `retry_join` and `server_join` are aliases, except in a [replicated region](../operating/replicated-region.md), where they list gossip addresses (`ports.serf`), as in Nomad. Joining is retried for as long as the server runs, so `retry_max` and `retry_interval` are ignored.",
  "server.encrypt":
    "Shared key that authenticates the servers of a [replicated region](../operating/replicated-region.md) to each other: 16, 24 or 32 bytes in base64. It does not encrypt their traffic; `tls.rpc` does.",
  "server.early_elections": [
    "In a replicated region, [start an election](../operating/replicated-region.md#elections) as soon as the log's leader is lost. If it is false on all servers, they wait for NATS's timeout of 4 to 9 s.",
    "true",
  ],
  "server.authoritative_region": [
    "Region in which ACL policies, roles and global tokens are written. The other regions replicate them from there.",
    "the agent's region",
  ],
  "server.region_size":
    "Number of servers in the region. A server that starts on NATS compares its journal with those of the others: until that many have responded, or for at most 1 s. Default: `bootstrap_expect`; without either, it waits the whole second.",
  "server.bootstrap_expect":
    "Number of servers that must be present before the region's log is created, or rebuilt after NATS has lost it. If it is unset, one server creates the log and only an operator can start a rebuild. With a value above 1 and no `nats` block, each server runs its own nats-server.",
  "server.durability": [
    "What is synced before a write is acknowledged. `majority`: the log on a majority of the servers' own NATS nodes, and this server's journal. `journal`: only that journal. `log`: only the log, and there is no journal. See [durability](../operating/durability.md).",
    server.durability,
  ],
  "server.lease_ttl": [
    "Lifetime of the leader's lease, unless the log is [slow](../operating/durability.md#slow-disks). Scheduling pauses for about this long when the leader dies. At least 200ms.",
    time(server.leaseTtlMs),
  ],
  "server.num_schedulers": [
    "Number of scheduler workers in the server process, from 0 to 64. They share one thread. Use 0 to leave scheduling to worker processes.",
    `${server.numSchedulers}`,
  ],
  "server.enabled_schedulers": ["Job types that these workers schedule.", server.enabledSchedulers.join(", ")],
  "server.warm_up": [
    "Time to spend on synthetic requests before the server starts, so that its first real requests are fast.",
    "0s",
  ],
  "server.heartbeat_grace": [
    "Time to wait for a heartbeat after its TTL has expired, before the node is marked down.",
    time(server.heartbeatGraceMs),
  ],
  "server.min_heartbeat_ttl": ["Minimum heartbeat TTL of a node.", time(server.minHeartbeatTtlMs)],
  "server.max_heartbeats_per_second": [
    "Target rate of heartbeats from all nodes. The TTL grows with the number of nodes to stay within it.",
    `${server.maxHeartbeatsPerSecond}`,
  ],
  "server.failover_heartbeat_ttl": [
    "Heartbeat TTL that a node gets at the first leader change after its last heartbeat.",
    time(server.failoverHeartbeatTtlMs),
  ],
  "server.eval_nack_timeout": [
    "Time that a worker has to acknowledge an evaluation before it is delivered again.",
    time(server.evalNackTimeoutMs),
  ],
  "server.eval_delivery_limit": [
    "Number of failed deliveries after which an evaluation is marked failed.",
    `${server.evalDeliveryLimit}`,
  ],
  "server.job_default_priority": [
    "Priority of a job that does not set one. At least 50, and below `job_max_priority`.",
    `${server.jobDefaultPriority}`,
  ],
  "server.job_max_priority": ["Highest priority that a job may set, from 100 to 32766.", `${server.jobMaxPriority}`],
  "server.job_max_count": [
    "Maximum sum of the task group counts in one job. 0 means no limit.",
    `${server.jobMaxCount}`,
  ],
  "server.job_max_source_size": [
    'Maximum size of the job source that is stored with a job, such as `"500kB"`. A job with a larger source is registered without it. `"0"` stores no source. Values above the default are reduced to the default.',
    `${server.jobMaxSourceBytes} bytes`,
  ],
  "server.snapshot_entries": [
    "Take a snapshot and compact the log after this many log entries. The first of the three snapshot limits to be reached applies.",
    `${server.snapshotEntries}`,
  ],
  "server.snapshot_bytes": [
    "Take a snapshot after this many bytes of log entries, or up to twice as many during a burst of writes. If the last snapshot was larger than this value, this limit and `snapshot_entries` grow in proportion.",
    `${server.snapshotBytes} (${server.snapshotBytes / 2 ** 20} MiB)`,
  ],
  "server.snapshot_age": [
    "Take a snapshot when the last one is this old and the log has new entries. At least 1s.",
    time(server.snapshotAgeMs),
  ],
  "server.job_gc_interval": [
    "Interval between garbage collection runs, for jobs, evaluations, deployments, nodes and expired tokens.",
    time(server.gc.intervalMs),
  ],
  "server.job_gc_threshold": [
    "Minimum age of a dead job before it is garbage collected, with its evaluations and allocations.",
    time(server.gc.jobMs),
  ],
  "server.eval_gc_threshold": [
    "Minimum age of terminal evaluations and allocations before they are garbage collected.",
    time(server.gc.evaluationMs),
  ],
  "server.batch_eval_gc_threshold": [
    "Replaces `eval_gc_threshold` for batch jobs that are still registered.",
    time(server.gc.batchEvaluationMs),
  ],
  "server.deployment_gc_threshold": [
    "Minimum age of a terminal deployment before it is garbage collected. It is kept while it is its job's latest, or has allocations.",
    time(server.gc.deploymentMs),
  ],
  "server.node_gc_threshold": [
    "Time that a node must be down before it is garbage collected. It is kept while it has live allocations, or a sticky volume in use.",
    time(server.gc.nodeMs),
  ],
  "server.acl_token_gc_threshold": ["Time after its expiry at which an ACL token is deleted.", time(acl.tokenGcMs)],

  "server.root_key_rotation_threshold": [
    "Age at which the active [root key](../operating/keyring.md#rotating-root-keys) is replaced. At least 1m.",
    time(keyring.rotationMs),
  ],
  "server.root_key_gc_threshold": [
    "Minimum age of an inactive, unused root key before it is deleted.",
    time(keyring.gcMs),
  ],
  "server.oidc_issuer":
    "URL under which third parties reach `/.well-known/openid-configuration`, and the `iss` claim of workload identities. If it is unset, that endpoint is disabled.",

  "server.default_scheduler_config.scheduler_algorithm": [
    "`binpack` or `spread`. A region that has no scheduler configuration yet stores this block before it schedules. After that, only `steppe operator scheduler set-config` changes it.",
    "binpack",
  ],
  "server.default_scheduler_config.memory_oversubscription_enabled":
    "Only `true` is accepted: a task's `memory_max` always applies.",
  "server.default_scheduler_config.reject_job_registration": [
    "Let only management tokens register, scale and dispatch jobs.",
    "false",
  ],
  "server.default_scheduler_config.pause_eval_broker": ["Keep evaluations waiting.", "false"],
  "server.default_scheduler_config.preemption_config.system_scheduler_enabled": [
    "Let system jobs preempt allocations of lower priority.",
    "false; true without a `default_scheduler_config` block",
  ],
  "server.default_scheduler_config.preemption_config.sysbatch_scheduler_enabled": [
    "Let sysbatch jobs preempt.",
    "false",
  ],
  "server.default_scheduler_config.preemption_config.batch_scheduler_enabled": ["Let batch jobs preempt.", "false"],
  "server.default_scheduler_config.preemption_config.service_scheduler_enabled": ["Let service jobs preempt.", "false"],

  "server.client_introduction.enforcement": [
    "How to treat a new node that has no token from `steppe node intro create`: `none` admits it, `warn` admits it and logs a warning, `strict` rejects it. `warn` and `strict` both reject an invalid token.",
    server.introduction.enforcement,
  ],
  "server.client_introduction.default_identity_ttl": [
    "TTL of an introduction token that is requested without one.",
    time(server.introduction.defaultTtlMs),
  ],
  "server.client_introduction.max_identity_ttl": [
    "Maximum TTL of an introduction token. A longer TTL is reduced to this value.",
    time(server.introduction.maxTtlMs),
  ],

  "client.enabled": ["Run a node agent.", "false; `-dev`: true"],
  "client.servers":
    "gRPC addresses of this region's servers. Required unless the agent is also a server. `start_join`, `retry_join` and `server_join` are aliases.",
  "client.node_class": "Class of the node, for use in constraints.",
  "client.node_pool": ["Node pool that the node belongs to.", client.nodePool],
  "client.meta": "Metadata of the node, for use in constraints.",
  "client.options":
    "Driver and fingerprint options, such as `driver.allowlist` and [`env.denylist`](../using/task-files.md#from-the-node-agent).",
  "client.alloc_dir": ["Absolute path of the directory for allocation data.", "`<data_dir>/alloc`"],
  "client.state_dir": ["Absolute path of the directory for the node agent's state.", "`<data_dir>/client`"],
  "client.reserved.cpu": ["CPU that is not available to jobs, in MHz.", "0"],
  "client.reserved.memory": ["Memory that is not available to jobs, in MB.", "0"],
  "client.reserved.disk": ["Disk space that is not available to jobs, in MB.", "0"],
  "client.reserved.reserved_ports": 'Ports that are not available to jobs, such as `"22,8500-8600"`.',
  "client.reserved.cores": 'IDs of the cores on which no task runs, such as `"0,4-7"`.',
  "client.reservable_cores": ["IDs of the only cores on which tasks run. It overrides `reserved.cores`.", "all"],
  "client.disable_remote_exec": ["Deny `alloc exec` and job actions on this node, whatever the token.", "false"],
  "client.drain_on_shutdown.deadline": [
    "With this block, the signals of `leave_on_interrupt` and `leave_on_terminate` drain the node before the agent exits, and leave it ineligible. Allocations that remain after this time are stopped.",
    time(client.drainDeadlineMs),
  ],
  "client.drain_on_shutdown.force": ["Stop all allocations at once.", "false"],
  "client.drain_on_shutdown.ignore_system_jobs": ["Leave system jobs running.", "false"],
  "client.artifact.http_max_size": ["Largest download. 0 means no limit.", "100GiB"],
  "client.artifact.decompression_size_limit": ["Largest content of an archive. 0 means no limit.", "100GiB"],
  "client.cpu_total_compute": ["Total CPU of the node, in MHz.", "detected"],
  "client.memory_total_mb": ["Total memory of the node, in MB.", "detected"],
  "client.disk_total_mb": ["Disk capacity of the node, in MB.", "detected"],
  "client.disk_free_mb": "Used as the node's disk capacity, in MB, if `disk_total_mb` is unset.",
  "client.network_interface": [
    "Network interface whose address is assigned to tasks: its name, or one of its IPv4 addresses.",
    "the interface of the default route; `-dev` on loopback: 127.0.0.1",
  ],
  "client.max_kill_timeout": ["Upper limit for the `kill_timeout` of tasks.", time(client.maxKillTimeoutMs)],
  "client.min_dynamic_port": ["Lowest dynamic port.", `${client.dynamicPortMin}`],
  "client.max_dynamic_port": ["Highest dynamic port.", `${client.dynamicPortMax}`],
  "client.cni_path": [
    "Directories to search for CNI plugins, separated by colons. See [networks](../using/drivers.md#networks).",
    client.cniPath,
  ],
  "client.cni_config_dir": [
    "Directory of the CNI network configurations for task groups with the network mode `cni/NAME`.",
    client.cniConfigDir,
  ],
  "client.host_volumes_dir": [
    "Directory in which [dynamic host volumes](../using/task-files.md#host-volumes) are created.",
    "`<data_dir>/host_volumes`",
  ],
  "client.host_volume_plugin_dir": ["Directory of dynamic host volume plugins.", "`<data_dir>/host_volume_plugins`"],
  "client.common_plugin_dir": [
    "Plugin directory. Providers for `secret` blocks go in its `secrets` subdirectory.",
    "`<data_dir>/common_plugins`",
  ],
  "client.artifact.set_environment_variables":
    "Names of the agent's environment variables to pass to artifact downloads, separated by commas, such as `HTTPS_PROXY,SSL_CERT_FILE`.",
  "client.artifact.decompression_file_count_limit": [
    "Maximum number of files in an artifact archive. 0 means no limit.",
    "4096",
  ],
  "client.template.vault_retry.attempts": [
    "Number of retries for a denied or missing Vault secret before the task that waits for it fails. 0 means no limit.",
    "12",
  ],
  "telemetry.publish_allocation_metrics": [
    "Include the resource usage of each task in the [metrics](metrics.md).",
    "false; `-dev`: true",
  ],
  "client.gc_max_allocs": ["Maximum number of terminal allocations to keep on the node.", `${client.gcMaxAllocs}`],
  "client.gc_interval": [
    "Interval between checks of disk and inode usage.",
    `${time(client.gcIntervalMs)}; \`-dev\`: ${time(DEV_DEFAULTS.gcIntervalMs)}`,
  ],
  "client.gc_disk_usage_threshold": [
    "Disk usage, in percent, above which terminal allocations are garbage collected, oldest first.",
    `${client.gcDiskUsageThreshold}; \`-dev\`: ${DEV_DEFAULTS.gcDiskUsageThreshold}`,
  ],
  "client.gc_inode_usage_threshold": [
    "Inode usage, in percent, above which terminal allocations are garbage collected, oldest first.",
    `${client.gcInodeUsageThreshold}; \`-dev\`: ${DEV_DEFAULTS.gcInodeUsageThreshold}`,
  ],
  "client.host_volume.NAME.path": "Absolute path of the directory that jobs can mount as host volume NAME. Required.",
  "client.host_volume.NAME.read_only": ["Allow only read-only mounts of the volume.", "false"],
  "client.host_network.NAME.cidr":
    "CIDR blocks, separated by commas, that select the node's addresses for host network NAME.",
  "client.host_network.NAME.interface":
    "Interface that selects the addresses. If `cidr` is also set, an address must match both.",
  "client.host_network.NAME.reserved_ports": "Ports on these addresses that are not available to jobs.",

  "worker.enabled": [
    "Marks a configuration for `steppe worker`, a process that only schedules; `steppe agent` does not start one. Requires a `nats` block, and cannot be combined with `server.enabled`.",
    "false",
  ],
  "worker.http_port": [
    "Port on which a worker process serves its [metrics](metrics.md#worker-processes), at `addresses.http`; 0 picks a free port. If unset, it listens on no port.",
    "",
  ],

  "nats.servers":
    "Addresses of an external NATS cluster: `nats://host:port`, `tls://host:port` or `host:port`. Required in this block. Without the block, a single server uses an embedded log, and several servers run their own NATS.",
  "nats.replicas": [
    "Number of log replicas: 1, 3 or 5. It applies when the log is created; an existing log is not changed.",
    "3 with three or more `servers`, otherwise 1",
  ],
  "nats.monitoring":
    "URL of each NATS node's monitoring port, such as `http://nats-1:8222`. Servers read there [whether NATS syncs](../operating/durability.md#an-outside-nats) each entry.",
  "nats.user": "User name for NATS. Requires `password`.",
  "nats.password": "Password of `user`.",
  "nats.token": "Authentication token. Use only one of `user`, `token` and `credentials_file`.",
  "nats.credentials_file": "Absolute path of a NATS credentials file.",
  "nats.tls.ca_file": "CA certificate for verifying the NATS nodes.",
  "nats.tls.cert_file": "Client certificate to present to NATS. Requires `key_file`.",
  "nats.tls.key_file": "Private key of the client certificate.",

  "federation.follow": [
    'Regions of which this server keeps a [read replica](../using/regions.md#a-region-that-cannot-be-reached), regardless of their size. `["*"]` means all regions, and `[]` none.',
    "regions with a snapshot of up to 64 MiB",
  ],
  "federation.memory": ["Heap limit of the read-replica process. At least 64MiB.", "1GiB"],
  "federation.relay": [
    "Send requests [round a bad link](../using/regions.md#relaying-round-a-bad-link) through a third region, and relay those of other regions.",
    "false",
  ],

  "acl.enabled": ["Enable [access control](../operating/access-control.md).", "false"],
  "acl.replication_token": "Secret ID of a management token that this server uses in its requests to other regions.",
  "acl.bootstrap_secret":
    "A UUID that lets a caller [bootstrap](../operating/access-control.md#who-may-bootstrap) from anywhere. If set, the region's first bootstrap must use it.",
  "acl.token_min_expiration_ttl": ["Minimum TTL of a token that expires.", time(acl.tokenMinTtlMs)],
  "acl.token_max_expiration_ttl": ["Maximum TTL of a token that expires.", time(acl.tokenMaxTtlMs)],

  "tls.http": ["Serve the API over HTTPS instead of HTTP.", "false"],
  "tls.rpc": ["Use mutual TLS between servers, regions and node agents.", "false"],
  "tls.ca_file": "CA certificate for verifying other agents and clients. Required if `http` or `rpc` is true.",
  "tls.cert_file": "Certificate of this agent. Required if `http` or `rpc` is true.",
  "tls.key_file": "Private key of the certificate. Required if `http` or `rpc` is true.",
  "tls.tls_min_version": ["Minimum TLS version: `tls12` or `tls13`.", "tls12"],
  "tls.verify_https_client": ["Require HTTPS clients to present a certificate signed by the CA.", "false"],
  "tls.verify_server_hostname": [
    "Require certificates to name the agent's role and region, such as `server.eu.steppe`.",
    "true",
  ],

  "consul.address": [
    "Address of Consul's HTTP API. Consul is [used](../using/integrations.md#consul) only if this block is present.",
    DEFAULTS.consulAddress,
  ],
  "consul.token": "Consul ACL token.",
  "consul.namespace": "Consul namespace.",
  "consul.ssl": ["Use HTTPS if `address` has no scheme.", "false"],
  "consul.verify_ssl": ["Verify Consul's certificate.", "true"],
  "consul.ca_file": "CA certificate for verifying Consul.",
  "consul.cert_file": "Client certificate to present to Consul.",
  "consul.key_file": "Private key of the client certificate.",

  "vault.enabled": [
    "Enable the [Vault integration](../using/integrations.md#vault), which gives tasks tokens.",
    "false",
  ],
  "vault.address": ["Address of Vault's HTTP API.", DEFAULTS.vaultAddress],
  "vault.token": "Parent token for creating the tokens of tasks that have no workload identity for Vault.",
  "vault.namespace": "Vault namespace.",
  "vault.create_from_role": "Vault role for tasks that do not set one.",
  "vault.jwt_auth_backend_path": [
    "Mount path of the JWT auth method at which workload identities log in.",
    DEFAULTS.vaultJwtPath,
  ],
  "vault.default_identity.aud":
    "Audience of the default workload identity for Vault. If it is unset, tasks get no default identity.",
  "vault.default_identity.ttl": ["TTL of the default identity.", "no expiry"],
  "vault.default_identity.extra_claims":
    "[Extra claims](../operating/access-control.md#extra-claims) of every identity for Vault. It requires `aud`.",
  "vault.ca_file": "CA certificate for verifying Vault.",
  "vault.cert_file": "Client certificate to present to Vault.",
  "vault.key_file": "Private key of the client certificate.",
  "vault.tls_server_name": "Server name to expect in Vault's certificate.",
  "vault.tls_skip_verify": ["Do not verify Vault's certificate.", "false"],

  "limits.http_max_conns_per_client": [
    "Maximum number of concurrent HTTP connections from one IP address. 0 means no limit.",
    `${DEFAULTS.httpConnsPerClientMax}; \`-dev\`: 0`,
  ],

  "cors.allowed_origins":
    'Origins (`scheme://host` or `scheme://host:port`) from which browsers may call the API, or `["*"]` for all. Required in this block.',
  "cors.allowed_headers": "Request headers to allow in addition to those that the API uses.",
  "cors.allow_credentials": [
    'Allow browsers to send cookies and client certificates. Cannot be combined with the origin `"*"`.',
    "false",
  ],
  "cors.max_age": ["Time for which a browser may cache a preflight response.", time(DEFAULTS.corsMaxAgeMs)],

  "keyring.NAME.key":
    "Wrapping key of the [keyring](../operating/keyring.md): 32 bytes in base64. NAME must be `aead`. If no key is set, the servers generate one and store it in `data_dir`.",
  "keyring.NAME.name":
    "Distinguishes several `aead` blocks, for example while [changing the key](../operating/keyring.md#changing-the-wrapping-key).",
  "keyring.NAME.active": [
    "If false, the key is only used to decrypt, and root keys are rewrapped with another.",
    "true",
  ],
  "ui.enabled": ["Serve the [web UI](../using/ui.md).", "true"],
  "ui.label.text": "Label that the web UI shows next to its name, to tell clusters apart.",
  "ui.controls": "URL of the control API of a local cluster. `steppe cluster` sets it.",

  "plugin.NAME.config": "Options of the task driver NAME. See [drivers](../using/drivers.md).",
};

const INTRODUCTION = `# Configuration

\`steppe agent -config PATH\` reads agent configuration files in Nomad's format, HCL or JSON. This page lists every option.
[Operations](../operating/operations.md) has complete examples.

- **Files.** \`-config\` can be repeated. If PATH is a directory, its \`*.hcl\` and \`*.json\` files are read in alphabetical
  order; subdirectories are not.
- **Precedence.** Later files override earlier ones, and flags override files. Blocks and maps are merged, and lists of
  addresses to join are concatenated. Unlike in Nomad, a later \`false\` or \`0\` also overrides, and the options of a \`plugin\` are merged too.
- **Unset values.** As in Nomad, \`""\` leaves an option unset. So does \`0\` for
  ${[...UNSET_BY_ZERO].map((path) => `\`${path}\``).join(", ")}.
- **Errors.** An unknown option or an invalid value stops the agent, with the file and line in the error. An option of
  Nomad that restricts something, or changes what runs, takes effect or is an error too. \`steppe config validate PATH\` checks
  files without starting an agent.
- **Values.** Durations are strings such as \`"90s"\` or \`"1h30m"\`. Paths of certificates and keys must be absolute. An
  address can be a go-sockaddr template, such as \`{{ GetPrivateIP }}\`.
- **Reloading.** \`SIGHUP\` or \`PUT /v1/agent/reload\` applies
  [some changes](../operating/operations.md#reload-the-configuration) without a restart.

In the tables, \`ports.http\` means the option \`http\` in the block \`ports\`, and NAME stands for a block's label. The \`client\`
block configures the node agent.

<!-- Generated by tools/docs/configuration-page.ts. Edit that file, then run: npm run docs -->
`;

const TYPES = {
  string: "string",
  int: "integer",
  number: "number",
  bool: "boolean",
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
  const served = rows.flatMap(({ path, option }) =>
    typeof option === "string" ? [line(block, path, TYPES[option])] : [],
  );
  const refused = listOf(rows, (it) => "refused" in it && `${it.refused}${acceptedText(it)}`);
  const ignored = listOf(rows, (it) => "ignored" in it && it.ignored);
  const lines = [`## ${title}`, ""];
  if (served.length > 0)
    lines.push("| option | type | default | description |", "| --- | --- | --- | --- |", ...served, "");
  if (refused.length > 0) lines.push("Refused:", "", ...refused, "");
  if (ignored.length > 0) lines.push("Ignored, with a warning:", "", ...ignored, "");
  return lines.join("\n");
}

/** One item for each reason, with the options that have it. */
function listOf(rows: readonly Row[], reasonOf: (option: Ignored | Refused) => string | false): string[] {
  const groups = Map.groupBy(rows, ({ option }) => typeof option === "object" && reasonOf(option));
  return [...groups].flatMap(([reason, group]) =>
    reason === false ? [] : `- ${group.map(({ path }) => `\`${path}\``).join(", ")}: ${reason}`,
  );
}

export function acceptedText({ accepts }: Refused): string {
  return accepts.length === 0 ? "" : ` (accepted: ${accepts.map((it) => `\`${it}\``).join(", ")})`;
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
export function isAlias(name: string): boolean {
  return ["retry_join", "start_join", "server_join", "retry_max", "retry_interval"].includes(name);
}

function line(block: string, path: string, type: string): string {
  const [text, standard] = aboutOption(block === "" ? path : `${block}.${path}`);
  return `| \`${path}\` | ${type} | ${standard} | ${text} |`;
}

/** The default is empty if the option has none. */
export function aboutOption(path: string): readonly [about: string, standard: string] {
  const about = ABOUT[path];
  if (about === undefined)
    throw new Error(`option ${path} has no description: add one to tools/docs/configuration-page.ts`);
  return typeof about === "string" ? [about, ""] : about;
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

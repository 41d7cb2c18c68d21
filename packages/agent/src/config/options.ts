/** The type of an option's value. When files are merged, `strings+` lists are concatenated and `strings` replaced. */
export type Scalar = "string" | "int" | "number" | "bool" | "duration" | "strings" | "strings+" | "map";

/** Marks a Nomad option that Steppe does not implement. It is ignored with a warning. */
const UNSUPPORTED = "unsupported";

/** Marks a Nomad option that has no purpose in Steppe. It is ignored with a warning that gives this reason. */
interface NotNeeded {
  readonly notNeeded: string;
}

/** Marks a free-form block, whose options are interpreted elsewhere, such as a driver's `config`. */
const FREE = "free";

export type Option =
  | Scalar
  | typeof UNSUPPORTED
  | typeof FREE
  | NotNeeded
  | { readonly block: Table }
  /**
   * Blocks with a label, keyed by it. `namedBy` names an option that tells apart blocks with the same label:
   * `keyring "aead" { name = "a" }` is keyed `aead.a`. With `namedBy`, a key that is already taken gets the block's
   * position appended.
   */
  | { readonly labelled: Table; readonly namedBy?: string };

export interface Table {
  readonly [name: string]: Option;
}

type ScalarValue = {
  string: string;
  int: number;
  number: number;
  bool: boolean;
  /** Milliseconds. */
  duration: number;
  strings: readonly string[];
  "strings+": readonly string[];
  map: Readonly<Record<string, string>>;
};

type OptionValue<O> = O extends Scalar
  ? ScalarValue[O]
  : O extends { block: infer T extends Table }
    ? Decoded<T>
    : O extends { labelled: infer T extends Table }
      ? Readonly<Record<string, Decoded<T>>>
      : O extends typeof FREE
        ? Readonly<Record<string, unknown>>
        : never;

/** The decoded form of a table. Only the options that were set are present. */
export type Decoded<T extends Table> = {
  readonly [K in keyof T as OptionValue<T[K]> extends never ? never : K]?: OptionValue<T[K]>;
};

const unsupported = (...names: string[]): Readonly<Record<string, typeof UNSUPPORTED>> =>
  Object.fromEntries(names.map((name) => [name, UNSUPPORTED]));

const NO_GOSSIP: NotNeeded = { notNeeded: "servers discover each other over NATS and gRPC, not Serf" };
const NO_RAFT: NotNeeded = { notNeeded: "Steppe servers do not run Raft; NATS replicates the log" };
const NO_UPDATE_CHECK: NotNeeded = { notNeeded: "Steppe never checks for updates" };

const SERVER_JOIN = {
  retry_join: "strings+",
  start_join: "strings+",
  retry_max: { notNeeded: "joining is retried for as long as the server runs" },
  retry_interval: { notNeeded: "joining is retried with its own back-off" },
} as const satisfies Table;

const SERVER = {
  enabled: "bool",
  join: "strings+",
  ...SERVER_JOIN,
  server_join: { block: SERVER_JOIN },
  heartbeat_grace: "duration",
  min_heartbeat_ttl: "duration",
  max_heartbeats_per_second: "number",
  failover_heartbeat_ttl: "duration",
  lease_ttl: "duration",
  eval_nack_timeout: "duration",
  eval_delivery_limit: "int",
  num_schedulers: "int",
  enabled_schedulers: "strings",
  default_scheduler_config: {
    block: {
      scheduler_algorithm: "string",
      memory_oversubscription_enabled: "bool",
      reject_job_registration: "bool",
      pause_eval_broker: "bool",
      node_limit_for_feasibility_checks: { notNeeded: "every feasible node is considered" },
      preemption_config: {
        block: {
          system_scheduler_enabled: "bool",
          sysbatch_scheduler_enabled: "bool",
          batch_scheduler_enabled: "bool",
          service_scheduler_enabled: "bool",
        },
      },
    },
  },
  job_default_priority: "int",
  job_max_priority: "int",
  job_max_count: "int",
  job_max_source_size: "string",
  job_gc_interval: "duration",
  job_gc_threshold: "duration",
  eval_gc_threshold: "duration",
  batch_eval_gc_threshold: "duration",
  deployment_gc_threshold: "duration",
  node_gc_threshold: "duration",
  acl_token_gc_threshold: "duration",
  root_key_rotation_threshold: "duration",
  root_key_gc_threshold: "duration",
  root_key_gc_interval: { notNeeded: "the leader checks for unused root keys every 10 s" },
  oidc_issuer: "string",
  authoritative_region: "string",
  client_introduction: {
    block: { enforcement: "string", default_identity_ttl: "duration", max_identity_ttl: "duration" },
  },
  snapshot_entries: "int",
  snapshot_bytes: "int",
  snapshot_age: "duration",
  durability: "string",
  warm_up: "duration",
  bootstrap_expect: "int",
  region_size: "int",
  encrypt: "string",
  early_elections: "bool",
  rejoin_after_leave: NO_GOSSIP,
  protocol_version: NO_GOSSIP,
  raft_protocol: NO_RAFT,
  raft_multiplier: NO_RAFT,
  raft_boltdb: NO_RAFT,
  raft_snapshot_threshold: { notNeeded: "use snapshot_entries" },
  raft_snapshot_interval: { notNeeded: "use snapshot_entries" },
  raft_trailing_logs: NO_RAFT,
  non_voting_server: NO_RAFT,
  ...(unsupported(
    "data_dir",
    "csi_volume_claim_gc_interval",
    "csi_volume_claim_gc_threshold",
    "csi_plugin_gc_threshold",
    "redundancy_zone",
    "upgrade_version",
    "plan_rejection_tracker",
    "enable_event_broker",
    "event_buffer_size",
    "license_path",
    "search",
    "deploy_query_rate_limit",
    "job_tracked_versions",
    "start_timeout",
  ) as object),
} as const satisfies Table;

const ARTIFACT = {
  set_environment_variables: "string",
  decompression_file_count_limit: "int",
  ...(unsupported(
    "http_read_timeout",
    "http_max_size",
    "gcs_timeout",
    "git_timeout",
    "hg_timeout",
    "s3_timeout",
    "decompression_size_limit",
    "disable_artifact_inspection",
    "disable_filesystem_isolation",
    "filesystem_isolation_extra_paths",
  ) as object),
} as const satisfies Table;

const TEMPLATE = {
  vault_retry: { block: { attempts: "int", ...(unsupported("backoff", "max_backoff") as object) } },
  ...(unsupported(
    "function_denylist",
    "function_blacklist",
    "disable_file_sandbox",
    "max_stale",
    "block_query_wait",
    "wait",
    "wait_bounds",
    "consul_retry",
    "nomad_retry",
    "use_client_consul_token",
  ) as object),
} as const satisfies Table;

const CLIENT = {
  enabled: "bool",
  servers: "strings+",
  ...SERVER_JOIN,
  server_join: { block: SERVER_JOIN },
  node_class: "string",
  node_pool: "string",
  meta: "map",
  options: "map",
  alloc_dir: "string",
  state_dir: "string",
  reserved: { block: { cpu: "int", memory: "int", disk: "int", reserved_ports: "string", cores: "unsupported" } },
  cpu_total_compute: "int",
  memory_total_mb: "int",
  disk_total_mb: "int",
  disk_free_mb: "int",
  network_interface: "string",
  max_kill_timeout: "duration",
  min_dynamic_port: "int",
  max_dynamic_port: "int",
  cni_path: "string",
  cni_config_dir: "string",
  gc_interval: "duration",
  gc_parallel_destroys: { notNeeded: "allocation directories are deleted one at a time" },
  gc_disk_usage_threshold: "number",
  gc_inode_usage_threshold: "number",
  gc_max_allocs: "int",
  host_volume: { labelled: { path: "string", read_only: "bool" } },
  host_network: { labelled: { cidr: "string", interface: "string", reserved_ports: "string" } },
  host_volumes_dir: "string",
  host_volume_plugin_dir: "string",
  common_plugin_dir: "string",
  artifact: { block: ARTIFACT },
  template: { block: TEMPLATE },
  no_host_uuid: { notNeeded: "the node ID is always random and is stored in state_dir" },
  ...(unsupported(
    "alloc_mounts_dir",
    "chroot_env",
    "preferred_address_family",
    "network_speed",
    "reservable_cores",
    "client_max_port",
    "client_min_port",
    "node_max_allocs",
    "gc_volumes_on_node_gc",
    "disable_remote_exec",
    "bridge_network_name",
    "bridge_network_subnet",
    "bridge_network_subnet_ipv6",
    "bridge_network_hairpin_mode",
    "bind_wildcard_default_host_network",
    "cgroup_parent",
    "nomad_service_discovery",
    "drain_on_shutdown",
    "users",
    "fingerprint",
    "log_file",
  ) as object),
} as const satisfies Table;

const NO_JOINING: NotNeeded = {
  notNeeded: "agents find each other without Consul, and do not register themselves there",
};
const CONSUL = {
  address: "string",
  token: "string",
  namespace: "string",
  ssl: "bool",
  verify_ssl: "bool",
  ca_file: "string",
  cert_file: "string",
  key_file: "string",
  auto_advertise: NO_JOINING,
  client_auto_join: NO_JOINING,
  server_auto_join: NO_JOINING,
  client_service_name: NO_JOINING,
  server_service_name: NO_JOINING,
  client_http_check_name: NO_JOINING,
  server_http_check_name: NO_JOINING,
  server_rpc_check_name: NO_JOINING,
  server_serf_check_name: NO_JOINING,
  checks_use_advertise: NO_JOINING,
  tags: NO_JOINING,
  ...(unsupported(
    "name",
    "auth",
    "timeout",
    "grpc_address",
    "grpc_ca_file",
    "share_ssl",
    "allow_unauthenticated",
    "service_identity",
    "task_identity",
    "service_auth_method",
    "task_auth_method",
  ) as object),
} as const satisfies Table;
const VAULT = {
  enabled: "bool",
  address: "string",
  token: "string",
  namespace: "string",
  create_from_role: "string",
  jwt_auth_backend_path: "string",
  ca_file: "string",
  cert_file: "string",
  key_file: "string",
  tls_server_name: "string",
  tls_skip_verify: "bool",
  default_identity: {
    block: { aud: "strings", ttl: "duration", extra_claims: "map", ...(unsupported("env", "file") as object) },
  },
  ...(unsupported("name", "ca_path", "allow_unauthenticated", "task_token_ttl") as object),
} as const satisfies Table;

const NATS = {
  servers: "strings",
  replicas: "int",
  monitoring: "strings",
  user: "string",
  password: "string",
  token: "string",
  credentials_file: "string",
  tls: { block: { ca_file: "string", cert_file: "string", key_file: "string" } },
} as const satisfies Table;

// Unsupported options are listed by name, so that a typo in these blocks is reported as an unknown option.
const UI = {
  enabled: "bool",
  controls: "string",
  label: { block: { text: "string", ...(unsupported("background_color", "text_color") as object) } },
  ...(unsupported("content_security_policy", "consul", "vault", "show_cli_hints") as object),
} as const satisfies Table;

const IDLE_TELEMETRY = unsupported(
  "in_memory_collection_interval",
  "in_memory_retention_period",
  "statsite_address",
  "statsd_address",
  "datadog_address",
  "datadog_tags",
  "disable_hostname",
  "use_node_name",
  "include_alloc_metadata_in_metrics",
  "allowed_metadata_keys_in_metrics",
  "prefix_filter",
  "filter_default",
  "disable_tagged_metrics",
  "backwards_compatible_metrics",
  "disable_dispatched_job_summary_metrics",
  "disable_quota_utilization_metrics",
  "disable_rpc_rate_metrics_labels",
  "disable_allocation_hook_metrics",
  "circonus_api_token",
  "circonus_api_app",
  "circonus_api_url",
  "circonus_submission_interval",
  "circonus_submission_url",
  "circonus_check_id",
  "circonus_check_force_metric_activation",
  "circonus_check_instance_id",
  "circonus_check_search_tag",
  "circonus_check_tags",
  "circonus_check_display_name",
  "circonus_broker_id",
  "circonus_broker_select_tag",
);
const ALWAYS_SERVED: NotNeeded = { notNeeded: "/v1/metrics always provides these metrics" };
const TELEMETRY = {
  publish_allocation_metrics: "bool",
  publish_node_metrics: ALWAYS_SERVED,
  prometheus_metrics: ALWAYS_SERVED,
  collection_interval: { notNeeded: "metrics are collected on each request" },
  ...(IDLE_TELEMETRY as object),
} as const satisfies Table;
const NO_AGENT_CACHE: NotNeeded = { notNeeded: "ACLs are resolved on the servers and are not cached" };
const ACL = {
  enabled: "bool",
  replication_token: "string",
  bootstrap_secret: "string",
  token_min_expiration_ttl: "duration",
  token_max_expiration_ttl: "duration",
  token_ttl: NO_AGENT_CACHE,
  policy_ttl: NO_AGENT_CACHE,
  role_ttl: NO_AGENT_CACHE,
} as const satisfies Table;
/** The options of external key management services. Steppe supports none, and warns about each option. */
const KEY_SERVICE_OPTIONS = `region access_key secret_key session_token kms_key_id endpoint tenant_id client_id
  client_secret environment vault_name key_name resource credentials project key_ring crypto_key address token
  disable_renewal mount_path namespace tls_ca_cert tls_client_cert tls_client_key tls_server_name tls_skip_verify`;
const KEYRING = {
  name: "string",
  active: "bool",
  key: "string",
  ...(unsupported(...KEY_SERVICE_OPTIONS.split(/\s+/)) as object),
} as const satisfies Table;
/** Nomad has no such block, because its regions do not replicate each other's state. */
const FEDERATION = { follow: "strings", memory: "string", relay: "bool" } as const satisfies Table;
const TLS = {
  http: "bool",
  rpc: "bool",
  ca_file: "string",
  cert_file: "string",
  key_file: "string",
  tls_min_version: "string",
  verify_https_client: "bool",
  verify_server_hostname: "bool",
  ...(unsupported("rpc_upgrade_mode", "tls_cipher_suites", "tls_prefer_server_cipher_suites") as object),
} as const satisfies Table;
const LIMITS = {
  http_max_conns_per_client: "int",
  ...(unsupported("https_handshake_timeout", "rpc_handshake_timeout", "rpc_max_conns_per_client") as object),
} as const satisfies Table;
/** Nomad has no such block: it allows cross-origin requests on only a few routes, but from any origin. */
const CORS = {
  allowed_origins: "strings",
  allowed_headers: "strings",
  allow_credentials: "bool",
  max_age: "duration",
} as const satisfies Table;

/** Every option of an agent file. A name that is not here is unknown. */
export const OPTIONS = {
  name: "string",
  region: "string",
  datacenter: "string",
  data_dir: "string",
  bind_addr: "string",
  insecure: "bool",
  log_level: "string",
  log_json: "bool",
  ports: { block: { http: "int", rpc: "int", serf: "int" } },
  addresses: { block: { http: "string", rpc: "string", serf: "string" } },
  advertise: { block: { http: "string", rpc: "string", serf: "string" } },
  server: { block: SERVER },
  client: { block: CLIENT },
  worker: { block: { enabled: "bool", http_port: "int" } },
  nats: { block: NATS },
  telemetry: { block: TELEMETRY },
  acl: { block: ACL },
  keyring: { labelled: KEYRING, namedBy: "name" },
  federation: { block: FEDERATION },
  tls: { block: TLS },
  limits: { block: LIMITS },
  consul: { block: CONSUL },
  vault: { block: VAULT },
  cors: { block: CORS },
  ui: { block: UI },
  plugin: { labelled: { config: FREE, args: { notNeeded: "drivers are built into the agent" } } },
  http_api_response_headers: "map",
  http_host_names: "strings",
  enable_debug: "bool",
  leave_on_interrupt: "bool",
  leave_on_terminate: "bool",
  autopilot: {
    block: {
      cleanup_dead_servers: "bool",
      last_contact_threshold: "duration",
      max_trailing_logs: "int",
      min_quorum: "int",
      server_stabilization_time: "duration",
      ...(unsupported("enable_redundancy_zones", "disable_upgrade_migration", "enable_custom_upgrades") as object),
    },
  },
  disable_update_check: NO_UPDATE_CHECK,
  disable_anonymous_signature: NO_UPDATE_CHECK,
  ...(unsupported(
    "plugin_dir",
    "rpc",
    "sentinel",
    "audit",
    "reporting",
    "eventlog",
    "enable_syslog",
    "syslog_facility",
    "log_file",
    "log_include_location",
    "log_rotate_bytes",
    "log_rotate_duration",
    "log_rotate_max_files",
  ) as object),
} as const satisfies Table;

/** As in Nomad, 0 leaves these options unset. Generated files often have 0 for every number without a value. */
export const UNSET_BY_ZERO: ReadonlySet<string> = new Set([
  "server.min_heartbeat_ttl",
  "server.max_heartbeats_per_second",
  "server.failover_heartbeat_ttl",
  "server.job_default_priority",
  "server.job_max_priority",
  "server.client_introduction.default_identity_ttl",
  "server.client_introduction.max_identity_ttl",
  "client.min_dynamic_port",
  "client.max_dynamic_port",
  "client.gc_interval",
  "client.gc_max_allocs",
  "acl.token_min_expiration_ttl",
  "acl.token_max_expiration_ttl",
]);

/** The options of one file, or of all files merged, before defaults and validation. */
export type FileOptions = Decoded<typeof OPTIONS>;

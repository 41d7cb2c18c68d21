// The options of a scenario, declared once for reading files and flags, writing files, and checking the library's input.
import { ISOLATIONS, MODELS } from "@steppe/checkers";
import { DNS_MODES } from "@steppe/cluster";
import { PROBE_EXPECTATIONS } from "../expectations/probes.ts";
import { WRITE_EXPECTATIONS } from "../expectations/writes.ts";
import type { Field, Fields } from "../schema/field-types.ts";
import * as types from "../schema/field-types.ts";
import { COMMAND_FIELDS } from "../workloads/command.ts";
import { PROBE_KINDS } from "../workloads/probe-kinds.ts";

/** The options of a check or step that runs a command. */
export const ONE_COMMAND = {
  command: ["command", types.TEXT],
  ...COMMAND_FIELDS,
  from: ["from", types.TEXT],
  timeout: ["timeoutMs", types.SPAN],
} as const satisfies Fields;

export const FIELDS = {
  scenario: {
    name: ["name", types.TEXT],
    duration: ["durationMs", types.SPAN],
    ready_timeout: ["readyTimeoutMs", types.SPAN],
    probe_from: ["probeFrom", types.TEXT],
    seed: ["seed", types.COUNT],
    kinds: ["kinds", types.TEXTS],
    overlap: ["overlap", types.SWITCH],
    aim: ["aim", types.SWITCH],
    ext4: ["ext4", types.SWITCH],
    allow_host_commands: ["allowHostCommands", types.SWITCH],
  },
  cluster: {
    regions: ["regions", types.TEXTS],
    servers: ["servers", types.COUNT],
    workers: ["workers", types.COUNT],
    clients: ["clients", types.COUNT],
    nats_nodes: ["natsNodes", types.COUNT],
    http_port: ["httpPort", types.COUNT],
    network: ["network", types.SWITCH],
    latency: ["latency", types.TEXT],
    lossy_disks: ["lossyDisks", types.SWITCH],
    acl: ["acl", types.SWITCH],
    docker: ["docker", types.SWITCH],
    docker_jobs: ["dockerJobs", types.SWITCH],
    disk_size: ["diskSizeMb", types.MEGABYTES],
    image: ["image", types.TEXT],
    compose: ["compose", types.PATHS],
    compose_regions: ["composeRegions", types.REGION_BY_SERVICE],
    compose_profiles: ["composeProfiles", types.TEXTS],
    compose_mounts: ["composeMounts", types.MODE_BY_MOUNT],
    compose_dns: ["composeDns", types.oneOf(DNS_MODES)],
  },
  job: {
    file: ["file", types.TEXT],
    vars: ["vars", types.VARIABLES],
    var_files: ["varFiles", types.TEXTS],
    region: ["region", types.TEXT],
    spec: ["job", types.OBJECT],
  },
  probe: {
    ...Object.fromEntries(PROBE_KINDS.flatMap(({ fields }) => Object.entries(fields))),
    interval: ["intervalMs", types.SPAN],
    timeout: ["timeoutMs", types.SPAN],
    ...fieldsOf(PROBE_EXPECTATIONS),
  },
  workload: {
    model: ["model", types.oneOf(Object.keys(MODELS))],
    isolation: ["isolation", types.oneOf(ISOLATIONS)],
    setup: ["setup", types.TEXT],
    write: ["write", types.COMMAND],
    read: ["read", types.COMMAND],
    cas: [
      "cas",
      { expected: "a command, or true", accepts: (it) => types.COMMAND.accepts(it) || types.SWITCH.accepts(it) },
    ],
    transaction: ["transaction", types.COMMAND],
    client: ["client", types.TEXT],
    failure_codes: ["failureCodes", types.EXIT_CODES],
    ...COMMAND_FIELDS,
    on_host: ["onHost", types.SWITCH],
    regions: ["regions", types.TEXTS],
    clients: ["clients", types.COUNT],
    rate: ["rate", types.orUnlimited(types.RATE)],
    timeout: ["timeoutMs", types.SPAN],
    recovery_timeout: ["recoveryTimeoutMs", types.TIME],
    recovers: ["recovers", types.SWITCH],
    min_instances: ["minInstances", types.COUNT],
    converges: ["converges", types.SWITCH],
    max_lag: ["maxLagMs", types.TIME],
    retry: ["retry", types.SWITCH],
    duplicates: ["duplicates", types.SWITCH],
  },
  step: {
    name: ["name", types.TEXT],
    at: ["atMs", types.MOMENT],
    do: ["do", types.OPERATION],
    for: ["forMs", types.SPAN],
    idle: ["idle", types.SWITCH],
    settle: ["settle", types.SWITCH],
    ...ONE_COMMAND,
    undo: ["undo", types.TEXT],
  },
  fault: { ...ONE_COMMAND, undo: ["undo", types.TEXT] },
  check: {
    name: ["name", types.TEXT],
    at: ["atMs", types.MOMENT],
    within: ["withinMs", types.SPAN],
    probe: ["probe", types.TEXT],
    passes: ["passes", types.SWITCH],
    job: ["job", types.TEXT],
    region: ["region", types.TEXT],
    running: ["running", types.COUNT],
    min_running: ["minRunning", types.COUNT],
    live: ["live", types.SWITCH],
    ...ONE_COMMAND,
  },
  expect: {
    ...fieldsOf(PROBE_EXPECTATIONS),
    max_job_recovery: ["maxJobRecoveryMs", types.orUnlimited(types.TIME)],
    max_restarts: ["maxRestarts", types.orUnlimited(types.COUNT)],
    min_hits: ["minHits", types.COUNT],
    ...fieldsOf(WRITE_EXPECTATIONS),
  },
} as const satisfies Record<string, Fields>;

function fieldsOf(expectations: readonly { readonly option: string; readonly field: Field }[]): Fields {
  return Object.fromEntries(expectations.map(({ option, field }) => [option, field]));
}

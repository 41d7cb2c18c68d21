// The options of a scenario, declared once for reading files and flags, writing files, and checking the library's input.
import { PROBE_EXPECTATIONS } from "../expectations/probes.ts";
import { WRITE_EXPECTATIONS } from "../expectations/writes.ts";
import type { Field, Fields } from "../schema/field-types.ts";
import {
  COUNT,
  MEGABYTES,
  OBJECT,
  OPERATION,
  SPAN,
  SWITCH,
  TEXT,
  TEXTS,
  TIME,
  VARIABLES,
} from "../schema/field-types.ts";
import { PROBE_KINDS } from "../workloads/probe-kinds.ts";

export const FIELDS = {
  scenario: {
    name: ["name", TEXT],
    duration: ["durationMs", SPAN],
    ready_timeout: ["readyTimeoutMs", SPAN],
    seed: ["seed", COUNT],
    kinds: ["kinds", TEXTS],
    overlap: ["overlap", SWITCH],
  },
  cluster: {
    regions: ["regions", TEXTS],
    servers: ["servers", COUNT],
    workers: ["workers", COUNT],
    clients: ["clients", COUNT],
    nats_nodes: ["natsNodes", COUNT],
    http_port: ["httpPort", COUNT],
    acl: ["acl", SWITCH],
    docker: ["docker", SWITCH],
    docker_jobs: ["dockerJobs", SWITCH],
    disk_size: ["diskSizeMb", MEGABYTES],
    image: ["image", TEXT],
  },
  job: {
    file: ["file", TEXT],
    vars: ["vars", VARIABLES],
    var_files: ["varFiles", TEXTS],
    region: ["region", TEXT],
    spec: ["job", OBJECT],
  },
  probe: {
    ...Object.fromEntries(PROBE_KINDS.flatMap(({ fields }) => Object.entries(fields))),
    region: ["region", TEXT],
    interval: ["intervalMs", SPAN],
    timeout: ["timeoutMs", SPAN],
    ...fieldsOf(PROBE_EXPECTATIONS),
  },
  step: {
    name: ["name", TEXT],
    at: ["atMs", TIME],
    do: ["do", OPERATION],
    for: ["forMs", SPAN],
    settle: ["settle", SWITCH],
  },
  check: {
    name: ["name", TEXT],
    at: ["atMs", TIME],
    within: ["withinMs", SPAN],
    probe: ["probe", TEXT],
    passes: ["passes", SWITCH],
    job: ["job", TEXT],
    region: ["region", TEXT],
    running: ["running", COUNT],
    min_running: ["minRunning", COUNT],
    live: ["live", SWITCH],
  },
  expect: { ...fieldsOf(PROBE_EXPECTATIONS), ...fieldsOf(WRITE_EXPECTATIONS) },
} as const satisfies Record<string, Fields>;

function fieldsOf(expectations: readonly { readonly option: string; readonly field: Field }[]): Fields {
  return Object.fromEntries(expectations.map(({ option, field }) => [option, field]));
}

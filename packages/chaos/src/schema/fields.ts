// The options of a scenario, declared once for reading files and flags, writing files, and checking the library's input.
import { formatDuration, formatOperation, type Operation, parseDuration, VALUE_TYPES } from "@steppe/cluster";

export interface FieldType {
  /** Completes "NAME must be …". */
  readonly expected: string;
  accepts(value: unknown): boolean;
  /** From and to the value in a file, where that differs from the library's. */
  read?(written: unknown): unknown;
  write?(value: unknown): unknown;
}

/** By the option's name in a file. */
export type Fields = Readonly<Record<string, readonly [property: string, type: FieldType]>>;

const DAY_MS = 86_400_000;

const TEXT: FieldType = { expected: "a non-empty string", accepts: (it) => typeof it === "string" && it.trim() !== "" };
const TEXTS: FieldType = {
  expected: "a list of strings",
  accepts: (it) => Array.isArray(it) && it.every(TEXT.accepts),
};
const SWITCH: FieldType = { expected: "true or false", accepts: (it) => typeof it === "boolean" };
const OBJECT: FieldType = { expected: "an object", accepts: isObject };
const COUNT: FieldType = {
  expected: "a whole number",
  accepts: (it) => Number.isSafeInteger(it) && Number(it) >= 0,
  read: (it) => (typeof it === "string" && /^\d+$/.test(it) ? Number(it) : it),
};
const MEGABYTES: FieldType = {
  expected: 'a size such as "256MB"',
  accepts: COUNT.accepts,
  read: (it) => Number(/^(\d+)([mg](i?b)?)?$/i.exec(String(it))?.[1]) * (/g/i.test(String(it)) ? 1024 : 1),
  write: (it) => `${it}MB`,
};
const TIME: FieldType = {
  expected: 'a duration such as "5s", at most 24h',
  accepts: (it) => typeof it === "number" && it >= 0 && it <= DAY_MS,
  read: (it) => parseDuration(String(it)),
  write: formatDuration,
};
const SPAN: FieldType = {
  ...TIME,
  expected: 'a duration such as "5s", above 0 and at most 24h',
  accepts: (it) => TIME.accepts(it) && it !== 0,
};
const SHARE: FieldType = {
  expected: 'a percentage such as "99.5%", or a fraction such as 0.995',
  accepts: VALUE_TYPES.share.accepts,
  read: (it) => VALUE_TYPES.share.parse(String(it)),
  write: VALUE_TYPES.share.format,
};
const VARIABLES: FieldType = {
  expected: "an object with a value for each variable",
  accepts: (it) => isObject(it) && Object.values(it).every((value) => typeof value === "string"),
  read: (it) => isObject(it) && Object.fromEntries(Object.entries(it).map(([name, value]) => [name, asFlag(value)])),
};
const OPERATION: FieldType = {
  expected: 'an operation such as "crash eu"',
  accepts: (it) => TEXT.accepts(it) || isObject(it),
  write: (it) => formatOperation(it as Operation),
};

const PROBE_LIMITS: Fields = {
  max_outage: ["maxOutageMs", orUnlimited(TIME)],
  min_availability: ["minAvailability", SHARE],
  max_latency: ["maxLatencyMs", SPAN],
  max_recovery: ["maxRecoveryMs", TIME],
};

export const FIELDS: Readonly<Record<"scenario" | "cluster" | "job" | "probe" | "step" | "check" | "expect", Fields>> =
  {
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
      url: ["url", TEXT],
      service: ["service", TEXT],
      namespace: ["namespace", TEXT],
      command: ["command", TEXT],
      dir: ["dir", TEXT],
      region: ["region", TEXT],
      interval: ["intervalMs", SPAN],
      timeout: ["timeoutMs", SPAN],
      ...PROBE_LIMITS,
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
    expect: {
      ...PROBE_LIMITS,
      max_lost_writes: ["maxLostWrites", orUnlimited(COUNT)],
      max_doubled_writes: ["maxDoubledWrites", orUnlimited(COUNT)],
      max_unchecked_writes: ["maxUncheckedWrites", orUnlimited(COUNT)],
    },
  };

/** The properties for the options that `written` has. `refuse` makes the error for a bad value. */
export function readFields(
  fields: Fields,
  written: (name: string) => unknown,
  refuse: (name: string, problem: string) => Error,
): object {
  const entries = Object.entries(fields).flatMap(([name, [property, type]]) => {
    const given = written(name);
    if (given === undefined) return [];
    const value = type.read ? type.read(given) : given;
    if (!type.accepts(value)) throw refuse(name, `must be ${type.expected}, got ${JSON.stringify(given)}`);
    return [[property, value]];
  });
  return Object.fromEntries(entries);
}

/** Refuses bad values and unknown properties: a misspelled limit would let every test pass. */
export function checkFields(fields: Fields, given: object, others: readonly string[] = []): void {
  const types = new Map(Object.values(fields));
  for (const [property, value] of Object.entries(given)) {
    if (value === undefined || property === "origin" || others.includes(property)) continue;
    const type = types.get(property);
    if (type === undefined)
      throw new Error(`unknown option ${property}: expected one of ${[...types.keys(), ...others].join(", ")}`);
    const expected = type.expected
      .replace('a duration such as "5s"', "milliseconds")
      .replace('"unlimited"', "Infinity");
    if (!type.accepts(value)) throw new Error(`${property} must be ${expected}, got ${JSON.stringify(value)}`);
  }
}

function orUnlimited(type: FieldType): FieldType {
  return {
    expected: `${type.expected}, or "unlimited"`,
    accepts: (it) => it === Infinity || type.accepts(it),
    read: (it) => (it === "unlimited" ? Infinity : type.read?.(it)),
    write: (it) => (it === Infinity ? "unlimited" : (type.write?.(it) ?? it)),
  };
}

function asFlag(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

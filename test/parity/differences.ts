// Every known difference from Nomad. After a change, `npx node test/parity/page.ts` rewrites docs/compatibility.md.
import type { Evidence } from "./compare.ts";

/** The texts are Markdown, for the page. */
export interface Difference {
  readonly subject: string;
  readonly steppe: string;
  readonly nomad: string;
  /** Empty while no scenario shows it. */
  readonly evidence: readonly Evidence[];
}

export interface IntendedDifference extends Difference {
  readonly reason: string;
}

/** By heading on the page. */
export const INTENDED: Readonly<Record<string, readonly IntendedDifference[]>> = {
  "All routes": [
    {
      subject: "HEAD, OPTIONS",
      steppe: "served",
      nomad: "mostly 405",
      reason: "Probes and browsers send them.",
      evidence: [
        ["requests/HEAD", 200],
        ["requests/OPTIONS", 204],
      ],
    },
    {
      subject: "invalid UTF-8, a bare `;` in a query, a number that would lose digits",
      steppe: "400",
      nomad: "dropped or rounded",
      reason: "Input is never changed silently.",
      evidence: [["requests/semicolon", 400]],
    },
    {
      subject: "other origins",
      steppe: "[refused](operations.md#browsers) unless `cors` names them",
      nomad: "served",
      reason: "A web page must not run jobs through its visitor's agent.",
      evidence: [["requests/other origin", 403]],
    },
    {
      subject: "`consistent`",
      steppe: "linearizable",
      nomad: "ignored",
      reason: "Any server answers reads, so a client chooses how fresh they are.",
      evidence: [],
    },
    {
      subject: "`X-Nomad-Index`",
      steppe: "the object's own; never 0, never falls",
      nomad: "often the table's",
      reason: "A blocking query wakes only for what it asked about.",
      evidence: [],
    },
    {
      subject: "`Idempotency-Key`",
      steppe: "repeats the first answer; 422 for another request. A 400 uses up no key",
      nomad: "ignored",
      reason: "A write can be retried safely.",
      evidence: [["requests/key reused", 422]],
    },
    {
      subject: "IDs with `//` or a final `/`",
      steppe: "work",
      nomad: "redirected",
      reason: "The redirect would name another object.",
      evidence: [["requests/double slash", 404]],
    },
    {
      subject: "unset JSON fields",
      steppe: "present: `null` for an empty list or map, the year 1 for a time",
      nomad: "also absent, `null` or `{}`",
      reason: "One schema writes all objects. Go clients read the same values.",
      evidence: [
        ["objects/job/*", null, undefined],
        ["objects/job/*", "", undefined],
        ["objects/job/TaskGroups/0/MaxRunDuration", null, undefined],
        ["objects/job/TaskGroups/0/Tasks/0/LogConfig/Enabled", null, undefined],
        ["objects/allocation/TaskStates/main/*", "0001-01-01T00:00:00Z", null],
        ["objects/allocation/TaskStates/main/Events/*/Details", null, {}],
        ["objects/evaluation/*", null, undefined],
        ["objects/evaluation/*", "", undefined],
        ["objects/evaluation/*", 0, undefined],
        ["objects/evaluation/*", false, undefined],
        ["objects/evaluation/*", "0001-01-01T00:00:00Z", undefined],
        ["routes/pool/BatchQueueConfig", null, undefined],
        ["volume-created/volume/Allocations", null, undefined],
        ["volume-own-command/volume/Allocations", null, undefined],
      ],
    },
  ],
  Statuses: [
    {
      subject: "Steppe's own routes, in `/v1/openapi.json`",
      steppe: "served",
      nomad: "404 or 405",
      reason: "They are for regions, failover and the keyring's state.",
      evidence: [
        ["every-read/*", 200, 404],
        ["every-read/v1 operator keyring status", 200, 405],
        ["every-read/v1 acl replication", 400, 404],
        ["every-write/PUT v1 acl replication resume", 400, 404],
        ["every-write/PUT v1 operator region {id} drain", 500, 404],
        ["every-write/PUT v1 operator region {id} undrain", 500, 404],
      ],
    },
    {
      subject: "a missing argument, or an unknown ID, on a few routes",
      steppe: "400 or 404",
      nomad: "405, 500, or 200 with an error's text",
      reason: "The status says whose mistake it is.",
      evidence: [
        ["every-read/v1 job {id} actions unknown", 404, 500],
        ["every-read/v1 client fs cat {id}", 400, 200],
        ["every-read/v1 client fs cat {id} unknown", 400, 200],
        ["every-read/v1 client fs readat {id}", 400, 200],
        ["every-read/v1 client fs readat {id} unknown", 400, 200],
        ["every-read/v1 client allocation {id} exec", 400, 500],
        ["every-read/v1 client allocation {id} exec unknown", 400, 500],
        ["every-write/PUT v1 client metadata", 400, 405],
        ["every-write/PUT v1 client allocation {id} pause", 404, 400],
        ["every-write/DELETE v1 service {id}", 400, 405],
      ],
    },
    {
      subject: "`/v1/search` without a context",
      steppe: "searches all",
      nomad: "500",
      reason: "Earlier releases did.",
      evidence: [["every-write/PUT v1 search", 200, 500]],
    },
    {
      subject: "`/v1/operator/utilization`",
      steppe: "501",
      nomad: "405 or 501",
      reason: "It is Enterprise only.",
      evidence: [
        ["every-read/v1 operator utilization", 501, 405],
        ["every-write/PUT v1 operator utilization", 501, 405],
      ],
    },
  ],
  Filters: [
    {
      subject: "an unknown field",
      steppe: "400, even on an empty list",
      nomad: "400 once there is an item",
      reason: "A typing error shows at once.",
      evidence: [],
    },
    {
      subject: "a secret, such as a node's or a lock's ID",
      steppe: "400",
      nomad: "compared",
      reason: "Repeated filters would reveal it.",
      evidence: [["requests/filter on a secret", 400]],
    },
    {
      subject: "absent values",
      steppe: "a null object's field is like a missing key; `is empty` works on objects, `is nil` on nested scalars",
      nomad: "400",
      reason: "One item must not fail a whole list.",
      evidence: [
        ["filter-grammar/Periodic.Enabled == true", "cron"],
        ["filter-grammar/Periodic is empty", "idle on-demand"],
        ["filter-grammar/Meta.owner is not nil", "idle"],
      ],
    },
    {
      subject: "`is nil` on an empty list or map",
      steppe: "true",
      nomad: "depends on how it was written",
      reason: "Empty and absent are stored alike.",
      evidence: [],
    },
    {
      subject: 'a value such as `"/srv"`',
      steppe: "compared as written",
      nomad: "loses its first slash",
      reason: "It is a value, not a JSON pointer.",
      evidence: [['filter-grammar/Meta.path == "/srv"', "idle"]],
    },
    {
      subject: "fields of variables",
      steppe: "`Path` or `VariableMetadata.Path`",
      nomad: "only the latter",
      reason: "The list shows the field as `Path`.",
      evidence: [["filter-lists/vars: Path == settings", "settings"]],
    },
  ],
  "Single routes": [
    {
      subject: "`/v1/namespace*`, `/v1/node/pool*`",
      steppe:
        "each region's own without [access control](access-control.md#regions); a deletion checks one region only",
      nomad: "a deletion checks all regions",
      reason: "A region works while others are unreachable.",
      evidence: [],
    },
    {
      subject: "`/v1/event/stream`",
      steppe: "one line a log entry, from any index that the journal has; adds `index=now` and `payload=false`",
      nomad: "from a buffer in memory",
      reason: "A reader can resume without a gap.",
      evidence: [],
    },
    {
      subject: "`/v1/status/summary`",
      steppe: "a region's counts",
      nomad: "404",
      reason: "An overview needs no full lists.",
      evidence: [["routes/status/summary", 200]],
    },
    {
      subject: "`/v1/agent/pprof/*`",
      steppe: "Chrome's profile formats; 404 for Go's own, and for an unknown server",
      nomad: "Go's formats",
      reason: "Steppe runs on Node.js.",
      evidence: [["routes/agent/pprof/goroutine", 404]],
    },
    {
      subject: "`/v1/agent/monitor`",
      steppe: "no debug line for each HTTP request",
      nomad: "has one",
      reason: "They would bury the rest under `-dev`; the metrics count requests.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/schedulers/config`",
      steppe: "`Invalid request`, followed by what is wrong",
      nomad: "only `Invalid request`",
      reason: "An error says what to correct.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/host`",
      steppe: "no environment",
      nomad: "most of the environment",
      reason: "It may hold secrets.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/keyring/*`",
      steppe: "empty",
      nomad: "the gossip keys",
      reason: "There is no Serf gossip.",
      evidence: [
        ["routes/agent/keyring/list", 200],
        ["every-read/v1 agent keyring list", 200],
        ["every-write/PUT v1 agent keyring list", 200],
      ],
    },
    {
      subject: "`/v1/metrics`",
      steppe: "Nomad's names where they exist, else `steppe.*`",
      nomad: "`nomad.*`",
      reason: "Some parts have no counterpart.",
      evidence: [["routes/own metrics", true]],
    },
    {
      subject: "`/v1/operator/raft/*`",
      steppe:
        "`configuration` lists the log's NATS nodes, for `operator` readers; `peer` removes only a dead server, and not from an outside NATS",
      nomad: "the servers",
      reason: "NATS replicates the log.",
      evidence: [],
    },
    {
      subject: "`/v1/operator/autopilot/*`",
      steppe: "only `MaxTrailingLogs` and `LastContactThreshold` (10 s at least) act, on reported health",
      nomad: "also manages voters",
      reason: "Servers do not vote.",
      evidence: [],
    },
    {
      subject: "`/v1/operator/snapshot`",
      steppe: "its own file format",
      nomad: "a Raft snapshot",
      reason: "The state is stored differently.",
      evidence: [],
    },
    {
      subject: "`/v1/client/allocation/:id/exec`",
      steppe: "terminals need `script` (util-linux)",
      nomad: "built in",
      reason: "Node.js cannot open a pseudo-terminal.",
      evidence: [],
    },
  ],
  "Jobs and scheduling": [
    {
      subject: "IDs",
      steppe: "no spaces or control characters; older jobs with such IDs can still be read and deleted",
      nomad: "no spaces or null characters",
      reason: "IDs appear in terminals and logs.",
      evidence: [["requests/control character", 500]],
    },
    {
      subject: "`Warnings`",
      steppe: "also name whatever a job asks for and does not get",
      nomad: "deprecations and doubtful settings",
      reason: "Nothing is ignored silently.",
      evidence: [],
    },
    {
      subject: "periodic jobs and daylight saving",
      steppe:
        "a time left out is skipped; a time that comes twice runs once, unless the expression repeats within the hour",
      nomad: "a time that comes twice runs twice",
      reason: "A daily job runs at most once a day.",
      evidence: [],
    },
    {
      subject: "`spread`",
      steppe:
        "shares what targets leave over evenly; a job's spread without targets also keeps its groups apart; a target that is just met scores 0",
      nomad: "treats the rest as one target; spreads each group alone; leaves that score out",
      reason: "Fewer allocations fail together.",
      evidence: [],
    },
    {
      subject: "canaries of a system job",
      steppe: "the deployment says that it requires promotion",
      nomad: "says only that it is running",
      reason: "It waits for the operator, as a service's does.",
      evidence: [["system-canary/waiting/0", "Deployment is running but requires manual promotion"]],
    },
    {
      subject: "`steppe job restart`",
      steppe: "a batch waits until the main tasks of the one before run again",
      nomad: "waits only with `-reschedule`, and for any task",
      reason: "A slow start must not take a service down.",
      evidence: [],
    },
    {
      subject: "`multiregion`",
      steppe: "[included](regions.md#a-job-in-several-regions)",
      nomad: "Enterprise only",
      reason: "Steppe is made for several regions.",
      evidence: [
        [
          "system-multiregion/deployments",
          "east successful on 2, west successful on 1, east successful on 2, west successful on 1",
        ],
      ],
    },
  ],
  "Tasks and files": [
    {
      subject: "`memory` of a `raw_exec` task",
      steppe: "not enforced, unless the plugin has [`enforce_limits`](drivers.md#raw_exec)",
      nomad: "enforced",
      reason: "Tasks that ran on earlier releases must not be killed after an upgrade.",
      evidence: [],
    },
    {
      subject: "`NOMAD_PARENT_CGROUP`",
      steppe: "`steppe`",
      nomad: "`nomad.slice`",
      reason: "Both can run on one machine.",
      evidence: [["task-environment/NOMAD_PARENT_CGROUP", "steppe"]],
    },
    {
      subject: "the host's programs under `exec` and `java`",
      steppe: "mounted read-only; `chroot_env` has no effect",
      nomad: "copied into each task's directory",
      reason: "A task starts at once, and takes no disk space.",
      evidence: [],
    },
    {
      subject: "HCL blocks that begin on one line and go on in the next",
      steppe: "accepted",
      nomad: "refused",
      reason: "Earlier releases accepted them.",
      evidence: [],
    },
    {
      subject: "`steppe var lock`",
      steppe: "exits with the command's exit code",
      nomad: "exits with 1 for every failure",
      reason: "A script can tell its command's failures apart.",
      evidence: [],
    },
  ],
};

/** Not intended: Nomad is right. An entry goes with its fix. */
export const KNOWN_FAULTS: readonly Difference[] = [
  {
    subject: "CSI: `/v1/volume/csi/*`, `/v1/plugin*`",
    steppe: "empty; registration warns",
    nomad: "volumes and plugins",
    evidence: [
      ["every-write/PUT v1 volume csi {id}", 404],
      ["every-write/DELETE v1 volume csi {id}", 404],
    ],
  },
  {
    subject: "Consul Connect",
    steppe: "no proxy runs; registration warns",
    nomad: "Envoy sidecars and gateways",
    evidence: [],
  },
  {
    subject: "a sticky volume",
    steppe: "followed until the allocation that last had it is garbage collected; no `/v1/volumes/claim*`",
    nomad: "claimed until the job is purged",
    evidence: [["every-write/DELETE v1 volumes claim {id}", 404]],
  },
  {
    subject: "`/v1/client/identity*`",
    steppe: "refused: nodes are known by a secret, or by a certificate",
    nomad: "a node's signed identity",
    evidence: [["every-read/v1 client identity", 501]],
  },
  {
    subject: "`/v1/acl/token/self` and `/v1/acl/policy/self` without access control",
    steppe: "400",
    nomad: "a placeholder token, and 403",
    evidence: [
      ["every-read/v1 acl token self", 400],
      ["every-read/v1 acl policy self", 400],
    ],
  },
  {
    subject: "a `ui` link's address in the answer of `/v1/jobs/parse`",
    steppe: "`Url`, as on all other routes",
    nomad: "`URL`",
    evidence: [
      ["every-block/job/UI/Links/0/Url", "https://example.com"],
      ["every-block/job/UI/Links/0/URL", undefined],
    ],
  },
  {
    subject: "Sprig's `genCA` family, `buildCustomCert`, `derivePassword`",
    steppe: "fail the task, with the reason",
    nomad: "work",
    evidence: [],
  },
  {
    subject: "fractions in HCL",
    steppe: "about 16 digits",
    nomad: "about 150",
    evidence: [],
  },
  {
    subject: "`/v1/agent/monitor/export`",
    steppe: "404",
    nomad: "the agent's stored log",
    evidence: [],
  },
  {
    subject: "`Update` of a job itself, not of its groups",
    steppe: "the whole block, or `null`",
    nomad: "always an object, with only `Stagger` and `MaxParallel` set",
    evidence: [
      ["objects/job/Update/HealthCheck", "checks"],
      ["objects/job/Update/MinHealthyTime", 200000000],
      ["objects/job/Update/HealthyDeadline", 29000000000],
      ["objects/job/Update/ProgressDeadline", 30000000000],
      ["filter-grammar/Update is nil", "cron on-demand"],
      ["filter-grammar/Update.MaxParallel == 0", ""],
    ],
  },
  {
    subject: "the version of a dispatched or periodically launched job",
    steppe: "0",
    nomad: "its parent's",
    evidence: [
      ["periodic-job/*/JobVersion", 0, 1],
      ["periodic-job-forwarded/*/JobVersion", 0, 1],
      ["parameterized-job/*/JobVersion", 0, 1],
      ["parameterized-job-forwarded/*/JobVersion", 0, 1],
    ],
  },
  {
    subject: "a task's default `Identity`",
    steppe: "`null`",
    nomad: "shown",
    evidence: [["objects/job/TaskGroups/0/Tasks/0/Identity", null]],
  },
];

export const EVIDENCE: readonly Evidence[] = [...Object.values(INTENDED).flat(), ...KNOWN_FAULTS].flatMap(
  (it) => it.evidence,
);

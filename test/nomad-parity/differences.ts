// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references as jobs write them, not JavaScript's
// Every known difference from Nomad. After a change, `npm run docs` rewrites docs/reference/compatibility.md.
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
      reason: "Health checks and browsers send them.",
      evidence: [
        ["requests/HEAD", 200],
        ["requests/OPTIONS", 204],
      ],
    },
    {
      subject: "invalid UTF-8, a bare `;` in a query, a number that would lose digits",
      steppe: "400",
      nomad: "silently dropped or rounded",
      reason: "Input is never changed silently.",
      evidence: [["requests/semicolon", 400]],
    },
    {
      subject: "browser requests from another origin",
      steppe: "[refused](../operating/operations.md#browsers) unless the `cors` block allows the origin",
      nomad: "served",
      reason: "A website must not be able to run jobs through a visitor's local agent.",
      evidence: [["requests/other origin", 403]],
    },
    {
      subject: "the `consistent` parameter",
      steppe: "makes the read linearizable",
      nomad: "ignored",
      reason: "Any server answers reads, so the client chooses the consistency it needs.",
      evidence: [],
    },
    {
      subject: "`X-Nomad-Index`",
      steppe: "the index of the requested object; never 0",
      nomad: "often the index of the whole table",
      reason: "A blocking query returns only when its own result changes.",
      evidence: [],
    },
    {
      subject: "`Idempotency-Key`",
      steppe:
        "a retry gets the first response; a different request with the same key gets 422. A request rejected with 400 does not use up its key",
      nomad: "ignored",
      reason: "A write can be retried safely.",
      evidence: [["requests/key reused", 422]],
    },
    {
      subject: "IDs that contain `//` or end in `/`",
      steppe: "used as they are",
      nomad: "redirected to a cleaned path",
      reason: "The cleaned path would refer to a different object.",
      evidence: [["requests/double slash", 404]],
    },
    {
      subject: "unset JSON fields",
      steppe: "always present: an empty list or map is `null`, and an unset time is `0001-01-01T00:00:00Z`",
      nomad: "omitted, `null` or `{}`, depending on the field",
      reason: "All objects are serialized by the same rules. Go clients decode the same values.",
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
  "Status codes": [
    {
      subject: "routes that only Steppe has (see `/v1/openapi.json`)",
      steppe: "served",
      nomad: "400, 404, 405 or 500",
      reason: "They manage regions, failover and singletons, and report traces and the keyring's status.",
      evidence: [
        ["every-read/*", 200, 404],
        ["every-read/v1 operator keyring status", 200, 405],
        ["every-read/v1 acl replication", 400, 404],
        ["every-read/v1 trace {id} unknown", 400, 404],
        ["every-read/v1 evaluation {id} trace", 200, 500],
        ["every-read/v1 evaluation {id} trace unknown", 200, 500],
        ["every-write/PUT v1 acl replication resume", 400, 404],
        ["every-write/PUT v1 job {id} handover", 404, 400],
        ["every-write/PUT v1 operator region {id} drain", 500, 404],
        ["every-write/PUT v1 operator region {id} undrain", 500, 404],
      ],
    },
    {
      subject: "a missing argument, or an unknown ID, on a few routes",
      steppe: "400 or 404",
      nomad: "405, 500, or 200 with an error message",
      reason: "A client error should have a 4xx status.",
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
        ["locks/release twice", 400, 500],
      ],
    },
    {
      subject: "`/v1/search` without a context",
      steppe: "searches all contexts",
      nomad: "500",
      reason: "Kept for clients of earlier Steppe releases.",
      evidence: [["every-write/PUT v1 search", 200, 500]],
    },
    {
      subject: "`/v1/operator/utilization`",
      steppe: "501",
      nomad: "405 or 501",
      reason: "It is a Nomad Enterprise feature.",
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
      nomad: "400 only if the list is not empty",
      reason: "A typo is reported immediately.",
      evidence: [],
    },
    {
      subject: "a secret field, such as a node's secret ID or a lock's ID",
      steppe: "400",
      nomad: "allowed",
      reason: "A series of filters could reveal the secret.",
      evidence: [["requests/filter on a secret", 400]],
    },
    {
      subject: "null and missing values",
      steppe:
        "a field of a null object is treated like a missing map key; `is empty` works on objects, and `is nil` on nested scalars",
      nomad: "400",
      reason: "One item must not make the whole request fail.",
      evidence: [
        ["filter-grammar/Periodic.Enabled == true", "cron"],
        ["filter-grammar/Periodic is empty", "idle on-demand"],
        ["filter-grammar/Meta.owner is not nil", "idle"],
      ],
    },
    {
      subject: "`is nil` on an empty list or map",
      steppe: "true",
      nomad: "depends on whether it was submitted as empty or omitted",
      reason: "Empty and omitted values are stored the same way.",
      evidence: [],
    },
    {
      subject: 'a value that starts with a slash, such as `"/srv"`',
      steppe: "compared as written",
      nomad: "compared without its leading slash",
      reason: "It is a value, not a JSON pointer.",
      evidence: [['filter-grammar/Meta.path == "/srv"', "idle"]],
    },
    {
      subject: "fields that only the list shows, such as a node's `Address` or an allocation's `JobType`",
      steppe: "accepted",
      nomad: "400",
      reason: "What a list shows can be filtered.",
      evidence: [
        ["filter-lists/shown by nodes", "east-client-1"],
        ["filter-lists/shown by node pool default nodes", ""],
        ["filter-lists/shown by allocations", "app.g[0]"],
        ["filter-lists/shown by jobs", "app"],
        ["filter-lists/shown by jobs statuses", "app"],
      ],
    },
    {
      subject: "field names for variables",
      steppe: "`Path` or `VariableMetadata.Path`",
      nomad: "only `VariableMetadata.Path`",
      reason: "The list shows the field as `Path`.",
      evidence: [["filter-lists/vars: Path == settings", "settings"]],
    },
  ],
  "Individual routes": [
    {
      subject: "`/v1/namespace*`, `/v1/node/pool*`",
      steppe:
        "not replicated between regions unless [access control](../operating/access-control.md#regions) is enabled; a delete checks for use in one region only",
      nomad: "a delete checks for use in all regions",
      reason: "A region keeps working while others are unreachable.",
      evidence: [],
    },
    {
      subject: "`/v1/var/:path?lock-acquire` without items",
      steppe: "keeps the variable's items",
      nomad: "deletes them",
      reason: "Taking a lock should not destroy data.",
      evidence: [["locks/items after a bare acquire", "w"]],
    },
    {
      subject: "`cas` with a lock operation, and items with `lock-release`",
      steppe: "the index is checked, and the items are ignored",
      nomad: "400",
      reason: "Kept for clients of earlier Steppe releases.",
      evidence: [
        ["locks/check-and-set", 200, 400],
        ["locks/release with items", 200, 400],
      ],
    },
    {
      subject: "`/v1/event/stream`",
      steppe:
        "one line per log entry, which can hold the events of several writes, starting at any index still in the journal; also accepts `index=now` and `payload=false`",
      nomad: "only the events still in an in-memory buffer",
      reason: "A consumer can resume without missing events.",
      evidence: [],
    },
    {
      subject: "`/v1/status/summary`",
      steppe: "returns a region's object counts",
      nomad: "404",
      reason: "A dashboard does not have to fetch full lists.",
      evidence: [["routes/status/summary", 200]],
    },
    {
      subject: "`/v1/status/scheduling`",
      steppe: "says why a region cannot schedule, as does the text of `/v1/agent/health`",
      nomad: "404",
      reason: "A region without a worker would otherwise look healthy.",
      evidence: [["routes/status/scheduling", 200]],
    },
    {
      subject: "`/v1/agent/pprof/*`",
      steppe: "profiles in Chrome DevTools formats; 404 for Go-specific profiles and for an unknown server",
      nomad: "Go's pprof formats",
      reason: "Steppe runs on Node.js.",
      evidence: [["routes/agent/pprof/goroutine", 404]],
    },
    {
      subject: "`/v1/agent/monitor`",
      steppe: "does not log each HTTP request",
      nomad: "logs each request at debug level",
      reason: "Under `-dev` those lines would drown out the rest. Metrics count requests instead.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/schedulers/config`",
      steppe: "`Invalid request`, followed by what is wrong",
      nomad: "only `Invalid request`",
      reason: "An error should say what to correct.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/host`",
      steppe: "omits environment variables",
      nomad: "includes most environment variables",
      reason: "They may contain secrets.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/join`, `server join`",
      steppe:
        "takes a server's gRPC address, or its gossip address on port 4648; another gossip port works only within a [replicated region](../operating/replicated-region.md)",
      nomad: "takes any gossip address",
      reason: "Regions talk over gRPC, and a single server does not listen on `ports.serf`.",
      evidence: [],
    },
    {
      subject: "`/v1/agent/keyring/*`",
      steppe: "lists no keys",
      nomad: "manages the gossip keys",
      reason: "There is no Serf gossip.",
      evidence: [
        ["routes/agent/keyring/list", 200],
        ["every-read/v1 agent keyring list", 200],
        ["every-write/PUT v1 agent keyring list", 200],
      ],
    },
    {
      subject: "`/v1/metrics`",
      steppe: "Nomad's metric names where there is an equivalent, otherwise `steppe.*`",
      nomad: "`nomad.*`",
      reason: "Some components have no equivalent in Nomad.",
      evidence: [["routes/own metrics", true]],
    },
    {
      subject: "the new key in the response of `/v1/operator/keyring/rotate`",
      steppe: "has its `CreateIndex`, so a blocking query with that index waits for the next change",
      nomad: "its indexes are 0",
      reason: "It is the key as it was stored.",
      evidence: [],
    },
    {
      subject: "`/v1/operator/raft/*`",
      steppe:
        "`configuration` lists the log replicas and spare NATS nodes, and requires `operator:read`; `peer` removes only a dead server, and does not work with an external NATS",
      nomad: "lists and removes Raft peers",
      reason: "NATS replicates the log.",
      evidence: [],
    },
    {
      subject: "`/v1/operator/autopilot/*`",
      steppe:
        "removes dead servers only while `bootstrap_expect` others run, and not from an external NATS; `LastContactThreshold` is at least 10 s; `LastTerm` is 0",
      nomad: "removes dead servers down to `MinQuorum`; new servers vote only once they are stable",
      reason: "The servers are not Raft voters; NATS holds the elections.",
      evidence: [],
    },
    {
      subject: "`/v1/operator/snapshot`",
      steppe: "Steppe's own file format",
      nomad: "a Raft snapshot",
      reason: "The state is stored differently.",
      evidence: [],
    },
    {
      subject: "`/v1/client/allocation/:id/exec`",
      steppe: "a pseudo-terminal requires `script` on the node (from util-linux; on macOS, the system's)",
      nomad: "needs no other program",
      reason: "Node.js cannot open a pseudo-terminal.",
      evidence: [],
    },
  ],
  "Jobs and scheduling": [
    {
      subject: "job IDs",
      steppe:
        "must not contain spaces or control characters; existing jobs with such IDs can still be read and deleted",
      nomad: "must not contain spaces or null characters",
      reason: "IDs appear in terminals and logs.",
      evidence: [["requests/control character", 500]],
    },
    {
      subject: "`Warnings`",
      steppe:
        "also list the settings that have no effect, such as `selinux_label`; a job that cannot run as written is refused",
      nomad: "list deprecated and questionable settings",
      reason: "Nothing is ignored silently.",
      evidence: [],
    },
    {
      subject: "an allocation that its node stops, as with `stop_on_client_after`",
      steppe: "is replaced when the node reports it, even if the node was never marked down; sysbatch jobs excepted",
      nomad: "is replaced if the node was marked down",
      reason: "A short outage of the servers must not end a service or cut a batch job short.",
      evidence: [],
    },
    {
      subject: "a replacement whose predecessor is on another node",
      steppe: "waits for it to end, but at most for its shutdown delays, its kill timeouts and 15 s",
      nomad: "waits until it has ended or its node is down",
      reason: "A node that has died must not hold up the replacement.",
      evidence: [],
    },
    {
      subject: "a renamed or removed group in a job's summary",
      steppe: "is dropped, with its scaling events, once no version in the job's history and no allocation has it",
      nomad: "stays until `system reconcile summaries`; its scaling events stay until the job is purged",
      reason: "A job whose groups are named after its builds would grow without bound.",
      evidence: [],
    },
    {
      subject: "reverting a dispatched job",
      steppe: "allowed",
      nomad: "refused, with a message about its payload",
      reason: "A dispatched job that was stopped by mistake can run again.",
      evidence: [
        ["calls-dispatched/revert", { evaluates: true }],
        ["calls-periodic-dispatched/revert", { evaluates: false }],
      ],
    },
    {
      subject: "stopping one allocation of a system job",
      steppe: "a replacement is placed at once",
      nomad: "the node stays without one until the job's next evaluation",
      reason: "A system job runs on every eligible node.",
      evidence: [["stop-system/replaced", true]],
    },
    {
      subject: "`steppe alloc stop` on a batch allocation",
      steppe: "replaces it at once; the API's `reschedule=true` applies the group's reschedule policy instead",
      nomad: "`nomad alloc stop` always sends `reschedule=true`",
      reason: "It moves unfinished work off a node, whatever the policy for failures is.",
      evidence: [],
    },
    {
      subject: "periodic jobs and daylight saving time",
      steppe:
        "no launch at a time that the clocks skip; one launch at a time that occurs twice, unless the schedule repeats within the hour",
      nomad: "two launches at a time that occurs twice",
      reason: "A daily job runs at most once a day.",
      evidence: [],
    },
    {
      subject: "`spread` targets that add up to less than 100%",
      steppe: "the remaining allocations are spread evenly over the attribute's other values",
      nomad: "the other values count as one target, with no spreading among them",
      reason: "Fewer allocations fail together.",
      evidence: [],
    },
    {
      subject: "a job-level `spread` without targets",
      steppe: "among equally good values, prefers those that the job's other task groups use least",
      nomad: "spreads each task group independently",
      reason: "Fewer allocations fail together.",
      evidence: [],
    },
    {
      subject: "the placement that exactly fills a `spread` target",
      steppe: "its spread score of 0 counts toward the node's average score",
      nomad: "a spread score of 0 is left out of the average",
      reason: "Otherwise a target's last allocation could be placed elsewhere.",
      evidence: [],
    },
    {
      subject: "canaries of a system job",
      steppe: "the deployment's description says that it requires promotion",
      nomad: "the description says only that it is running",
      reason: "It waits for an operator, just like a service job's deployment.",
      evidence: [["system-canary/waiting/0", "Deployment is running but requires manual promotion"]],
    },
    {
      subject: "`steppe job restart`",
      steppe: "each batch waits until the main tasks of the previous batch are running again",
      nomad: "waits only with `-reschedule`, and only until any one task is running",
      reason: "A slow start must not take a service down.",
      evidence: [],
    },
    {
      subject: "`multiregion`",
      steppe:
        "[included](../using/multiregion-jobs.md); see [changing such a job](../using/multiregion-jobs.md#change-a-job)",
      nomad: "Enterprise only",
      reason: "Steppe is designed for multiple regions.",
      evidence: [
        [
          "system-multiregion/deployments",
          "east successful on 2, west successful on 1, east successful on 2, west successful on 1",
        ],
      ],
    },
  ],
  "A job's life": [
    {
      subject: "scaling a group to the count that it has",
      steppe: "records the scaling event, and makes no version",
      nomad: "makes a version, which starts a deployment or runs a batch job again",
      reason: "An autoscaler that repeats a count changes nothing.",
      evidence: [],
    },
    {
      subject: "a version's tag",
      steppe: "stays on that version",
      nomad:
        "is copied to the version that a stop, a scaling, a rollback or a written-back job makes of it, and to children. A file without the tag counts as a change",
      reason: "A tag names one version, and must not keep every child from garbage collection.",
      evidence: [],
    },
    {
      subject: "marking an older version as stable or unstable",
      steppe: "changes only that version",
      nomad: "also makes that version the current job, without an evaluation",
      reason: "Marking a version must not change the job.",
      evidence: [],
    },
    {
      subject: "`Stable` in a stopped version or a child",
      steppe: "false until it is marked. A rollback never returns to a stopped version",
      nomad: "copied from the version before it, or from the parent. A rollback to a stopped version stops the job",
      reason: "A failed update must not stop the job.",
      evidence: [],
    },
    {
      subject: "a stop and a start of a service whose allocations have failed",
      steppe: "starts them again, with all reschedule attempts",
      nomad: "leaves them failed unless the tasks have changed",
      reason: "A stop and a start is how users try again.",
      evidence: [],
    },
    {
      subject: "failed allocations in an update of a service",
      steppe: "the new version's allocations take their names at once, without canaries, and only up to the count",
      nomad:
        "they are replaced like running ones, with canaries and within `max_parallel`, even beyond a lowered count",
      reason: "A failed allocation serves no traffic that the update could protect.",
      evidence: [],
    },
    {
      subject: "`-force-reschedule` with rescheduling disabled, or after a failed deployment",
      steppe: "replaces the failed allocations",
      nomad: "does nothing",
      reason: "The user has asked for it.",
      evidence: [],
    },
    {
      subject: "more canaries than the group's count",
      steppe: "are placed at once",
      nomad: "are placed in steps of the count",
      reason: "The deployment waits for all of them anyway.",
      evidence: [],
    },
    {
      subject: "the evaluations of a stopped job",
      steppe: "those that are blocked or delayed are canceled, so the job is `dead`",
      nomad: "they stay, so the job is `pending` and is not collected",
      reason: "Nothing is left to place.",
      evidence: [],
    },
    {
      subject: "the status of a job whose deployment runs without allocations",
      steppe: "`running`, as in Nomad 2.0",
      nomad: "`pending` or `dead` in Nomad 1.11",
      reason: "Steppe implements the later API.",
      evidence: [],
    },
    {
      subject: "a new version of a sysbatch job that has ended",
      steppe: "runs again on every node",
      nomad: "runs again only if its tasks have changed, or after garbage collection",
      reason: "It is the rule for batch jobs. A stop and a start runs the job again.",
      evidence: [],
    },
    {
      subject: "the deployments of a system job",
      steppe: "each version has its own, and one that has ended does not change",
      nomad:
        "in Nomad 1.11, later versions and evaluations can change an earlier deployment, or leave it `running`. After a cancelled or failed one, a version can get none. Failing tasks are started again during a deployment",
      reason: "It is the rule for service jobs.",
      evidence: [],
    },
    {
      subject: "nodes that a new version of a system job excludes",
      steppe: "their allocations stop at once",
      nomad: "they stop within `max_parallel`, and the deployment can then wait for ever",
      reason: "They have no replacement to wait for.",
      evidence: [],
    },
    {
      subject: "`Queued` in a system job's summary",
      steppe: "counts the allocations that lack capacity",
      nomad: "also counts those that a deployment holds back",
      reason: "It is the rule for service jobs.",
      evidence: [],
    },
    {
      subject: "the names of a system or sysbatch job's allocations",
      steppe: "start with the job's ID",
      nomad: "start with the job's name, so a new name replaces them",
      reason: "It is the rule for the other job types.",
      evidence: [],
    },
    {
      subject: "writing back a child",
      steppe: "a launched job stays its parent's child, and is unchanged; a dispatched job is refused",
      nomad: "a launched job loses its `ParentID` in a new version; a dispatched job is refused with another message",
      reason: "Reading a job and writing it back changes nothing.",
      evidence: [],
    },
    {
      subject: "the children of a purged job whose ID is used again",
      steppe: "are counted in the new job's summary",
      nomad: "are not counted, and the counts can become negative",
      reason: "They are listed as its children, and keep their idempotency tokens.",
      evidence: [],
    },
    {
      subject: "a run right after a purge",
      steppe: "the task waits on its node for the old task's port and resources",
      nomad: "both tasks run",
      reason: "Two tasks must not hold one port.",
      evidence: [],
    },
    {
      subject: "a static port that is taken on the first address of a host network",
      steppe: "the job waits for the port",
      nomad: "the job gets the port on the next address",
      reason: "A job's address does not depend on what else runs.",
      evidence: [],
    },
    {
      subject: "a second update while the first waits for a static port or for room on its node",
      steppe: "replaces the waiting allocation",
      nomad: "is blocked until the oldest allocation has ended",
      reason: "The newest version starts next.",
      evidence: [],
    },
    {
      subject: "`distinct_hosts` and stopping allocations",
      steppe: "they do not count",
      nomad: "they count until they have ended",
      reason: "A port or a single-writer volume keeps two tasks apart where they would collide.",
      evidence: [],
    },
    {
      subject: "garbage collection",
      steppe: "[keeps the records](../operating/operations.md#garbage-collection) on which a decision rests",
      nomad: "deletes them, after which a failed update can begin again, or finished work run twice",
      reason: "A collection must not change what runs.",
      evidence: [],
    },
  ],
  "A task's environment": [
    {
      subject: "text in `config` that is no valid template, such as `${UNSET}` or `${X:-default}`",
      steppe: "[passed on as written](../using/environment.md#templates-in-config)",
      nomad: "the task fails",
      reason: "Shell scripts in jobs that ran on earlier releases rely on it.",
      evidence: [
        ["config-refused/${UNSET} ${WHO}", "${UNSET} world"],
        ["config-refused/${UNSET:-${WHO}} $${WHO}", "${UNSET:-world} ${WHO}"],
        ["config-refused/%{http_code} ${upper(WHO)}", "%{http_code} WORLD"],
        ["config-refused/${WHO#w} ${1} ${", "${WHO#w} ${1} ${"],
      ],
    },
    {
      subject: "`${1}` in a string of `config` that has only plain references",
      steppe: "passed on as written",
      nomad: "becomes `1`",
      reason: "It is a shell's positional parameter, and earlier releases passed it on.",
      evidence: [["config-refused/${1}", "${1}", "1"]],
    },
    {
      subject: "the variables of a port or meta key whose name has a dash or a dot",
      steppe:
        "[also set with underscores only](../using/environment.md#dashes-and-dots), and `env` can refer to that name",
      nomad: "set under one name",
      reason: "Earlier releases had only that name, and a shell can read no other.",
      evidence: [
        ["variable-names/APP_CLEANED", "9125"],
        ["variable-names/NOMAD_ALLOC_PORT_web_ui", "9125", undefined],
        ["variable-names/NOMAD_HOST_ADDR_web_ui", "127.0.0.1:9125", undefined],
        ["variable-names/NOMAD_HOST_IP_web_ui", "127.0.0.1", undefined],
        ["variable-names/NOMAD_META_app_version", "1.2", undefined],
        ["variable-names/NOMAD_META_APP_VERSION", "1.2", undefined],
        ["variable-names/NOMAD_META_gr__e", "L", undefined],
        ["variable-names/NOMAD_META_GR__E", "L", undefined],
      ],
    },
    {
      subject: "a port in a task's own `network` block",
      steppe: "also has `NOMAD_ALLOC_PORT_…`, `NOMAD_HOST_IP_…` and `NOMAD_HOST_ADDR_…`",
      nomad: "only a group's port has those",
      reason: "Earlier releases set them.",
      evidence: [
        ["variables-of-task-ports/NOMAD_ALLOC_PORT_own", "9127", undefined],
        ["variables-of-task-ports/NOMAD_HOST_ADDR_own", "127.0.0.1:9127", undefined],
        ["variables-of-task-ports/NOMAD_HOST_IP_own", "127.0.0.1", undefined],
      ],
    },
    {
      subject: "a value of `env` or `meta` that refers to another one of its block",
      steppe: "always resolved",
      nomad: "resolved or not, at random",
      reason: "A task gets the same values at each start.",
      evidence: [],
    },
    {
      subject:
        "references in the keys of `env`, in `user`, and in a check's `body` and `tls_server_name`; `${env.NAME}` outside `config`; the first task's variables in a group's services",
      steppe: "resolved",
      nomad: "stay as written",
      reason: "Earlier releases resolved them.",
      evidence: [],
    },
    {
      subject:
        "the agent's `NODE_COMPILE_CACHE` and `CONSUL_HTTP_AUTH`, and its `XDG_` directories in a task of another user",
      steppe: "[not inherited](../using/environment.md#from-the-node-agent)",
      nomad: "inherited",
      reason: "They are the agent's own, and another user cannot write to its directories.",
      evidence: [["variables-of-another-user/XDG_STATE_HOME", undefined]],
    },
    {
      subject: "`NOMAD_CPU_CORES` of a task without reserved cores",
      steppe: "empty",
      nomad: "one space",
      reason: "A script can test whether it is empty.",
      evidence: [["task-environment/NOMAD_CPU_CORES", "", " "]],
    },
    {
      subject: "`HOME`, `USER` and `LOGNAME` of a `raw_exec` task with a `user`",
      steppe: "that user's",
      nomad: "the agent's",
      reason: "The task could not write to the agent's home directory.",
      evidence: [],
    },
    {
      subject: "`PWD` of a `raw_exec` task",
      steppe: "the task's working directory",
      nomad: "the agent's",
      reason: "Programs that trust it find their files.",
      evidence: [["task-pwd/is the working directory", "true\n"]],
    },
    {
      subject: "a task that an earlier release stored",
      steppe:
        "[keeps some of that release's rules](../operating/upgrades-from-0.1.md#tasks-that-010-stored) until it is changed",
      nomad: "has no such rules",
      reason: "An upgrade must not change what a working task is given.",
      evidence: [],
    },
  ],
  "Job files and the command line": [
    {
      subject: "relative paths in `file`, `filebase64`, `fileexists`, `fileset` and `abspath`",
      steppe:
        "[the job file's directory, then the working directory](commands.md#paths-in-job-files); a warning if both match and differ",
      nomad: "the working directory",
      reason: "Job files written for Steppe rely on their own directory.",
      evidence: [],
    },
    {
      subject: "`file` of a file that is not in UTF-8; `fileexists` of a directory",
      steppe: "a warning, and the bytes are replaced; `false`",
      nomad: "errors",
      reason: "Kept for job files of earlier Steppe releases.",
      evidence: [],
    },
    {
      subject: "`yamldecode` of an empty document, an unknown tag, an alias as a key, or the escape `\\/`",
      steppe: "accepted; an empty document is `null`, and an unknown tag is ignored",
      nomad: "errors",
      reason: "Kept for job files of earlier Steppe releases.",
      evidence: [
        ["yamldecode/empty", "null"],
        ["yamldecode/only a comment", "null"],
        ["yamldecode/unknown tag", '{"a":"b"}'],
        ["yamldecode/alias as a key", '{"a":"b","b":"c"}'],
        ["yamldecode/escaped slash", '"a/b"'],
      ],
    },
    {
      subject: "`*`, `/` or `\\` in an agent's `name`; a space in its `region`",
      steppe: "refused; `name` and `datacenter` may contain spaces",
      nomad: "accepted",
      reason: "These names are also used in NATS.",
      evidence: [],
    },
    {
      subject: "`-json` together with `-t`",
      steppe: "`-t` applies",
      nomad: "an error",
      reason: "Kept for scripts of earlier Steppe releases.",
      evidence: [],
    },
  ],
  "Tasks and files": [
    {
      subject: "`memory` of a `raw_exec` task",
      steppe: "not enforced, unless the plugin sets [`enforce_limits`](../using/drivers.md#raw_exec)",
      nomad: "enforced",
      reason: "Tasks that ran on earlier releases must not be killed after an upgrade.",
      evidence: [],
    },
    {
      subject: "`memory_max` and `NOMAD_MEMORY_MAX_LIMIT`",
      steppe: "always apply; the memory oversubscription setting is stored, but has no effect",
      nomad: "apply only if memory oversubscription is enabled",
      reason: "Tasks that ran on earlier releases must not be killed after an upgrade.",
      evidence: [["memory-max/limit", "128\n", "\n"]],
    },
    {
      subject: "`NOMAD_PARENT_CGROUP`",
      steppe: "`steppe`",
      nomad: "`nomad.slice`",
      reason: "Steppe and Nomad can run on the same machine.",
      evidence: [["task-environment/NOMAD_PARENT_CGROUP", "steppe"]],
    },
    {
      subject: "a destination `alloc/…` of a task that has no chroot",
      steppe: "in the allocation's shared directory, to which `alloc` in the task's directory is a link",
      nomad: "only in the task's directory",
      reason: "The path means the same under every driver.",
      evidence: [["template-below-alloc/raw_exec/shared", "hello", "missing"]],
    },
    {
      subject: "a template that calls `secret` in a task without a `vault` block",
      steppe: "the task fails, and with it the allocation",
      nomad: "asks Vault without a token; the task waits, and the others of its group run",
      reason: "The task's event says what is missing.",
      evidence: [],
    },
    {
      subject: "the identity files of a `raw_exec` task without a `user`",
      steppe: "only the agent's user can read them",
      nomad: "every user can",
      reason: "The task runs as that user, and nobody else needs its tokens.",
      evidence: [["identity-file/raw_exec", "600\nreadable\n"]],
    },
    {
      subject: "host directories in the chroot of `exec` and `java` tasks",
      steppe: "mounted read-only; `chroot_env` has no effect",
      nomad: "copied into each task's directory",
      reason: "Tasks start immediately, and the chroot uses no disk space.",
      evidence: [],
    },
    {
      subject: "an HCL block with an argument on its opening line that continues on further lines",
      steppe: "accepted",
      nomad: "rejected",
      reason: "Earlier Steppe releases accepted such files.",
      evidence: [],
    },
    {
      subject: "`steppe var lock`",
      steppe: "exits with the child command's exit code",
      nomad: "exits with 1 for every failure",
      reason: "A script can distinguish the child command's failures.",
      evidence: [],
    },
  ],
};

/** Not intended: Nomad is right. An entry goes with its fix. */
export const KNOWN_FAULTS: readonly Difference[] = [
  {
    subject: "CSI: `/v1/volume/csi/*`, `/v1/plugin*`",
    steppe: "not supported: lists are empty, and registering a job that uses CSI returns a warning",
    nomad: "supported",
    evidence: [
      ["every-write/PUT v1 volume csi {id}", 404],
      ["every-write/DELETE v1 volume csi {id}", 404],
    ],
  },
  {
    subject: "Consul Connect",
    steppe: "not supported: the job is refused",
    nomad: "runs Envoy sidecars and gateways",
    evidence: [],
  },
  {
    subject: "sticky host volumes",
    steppe:
      "a task group keeps its volume until its job is deleted, or the job's history loses the group; `/v1/volumes/claim*` is not served",
    nomad: "the claim lasts until the job is purged",
    evidence: [["every-write/DELETE v1 volumes claim {id}", 404]],
  },
  {
    subject: "`/v1/client/identity*`",
    steppe: "not supported: nodes authenticate with a secret or a certificate",
    nomad: "returns or renews the node's signed identity",
    evidence: [["every-read/v1 client identity", 501]],
  },
  {
    subject: "`/v1/acl/policy/self` without access control",
    steppe: "400",
    nomad: "403",
    evidence: [["every-read/v1 acl policy self", 400]],
  },
  {
    subject: "the field name of a `ui` link's address in the response of `/v1/jobs/parse`",
    steppe: "`Url`, as on all other routes",
    nomad: "`URL`",
    evidence: [
      ["every-block/job/UI/Links/0/Url", "https://example.com"],
      ["every-block/job/UI/Links/0/URL", undefined],
    ],
  },
  {
    subject: "the Sprig template functions `buildCustomCert`, `derivePassword`, and `genCA` and related ones",
    steppe: "not supported: the task fails with an error that says so",
    nomad: "supported",
    evidence: [],
  },
  {
    subject: "`yamldecode` of `.inf`, of `-0`, and of a bracketed or quoted value whose further lines are not indented",
    steppe: "an error; `0`; an error",
    nomad: "accepted",
    evidence: [
      ["yamldecode/scalar -0", "[0]"],
      ["yamldecode/unindented list items", "refused"],
      ["yamldecode/unindented quoted text", "refused"],
    ],
  },
  {
    subject: "`-t` templates",
    steppe:
      "lack the methods of API objects such as `.IsPeriodic`; the fields `DiskSize` of a task event, `Services` of an allocation, `OIDCClientAssertion`, `LastIndex` and `RequestTime`; and Sprig's `getHostByName`, `randAscii`, `randBytes` and certificate functions. `Payload` is base64 text.",
    nomad: "have them; `Payload` is a list of bytes",
    evidence: [],
  },
  {
    subject: "precision of fractional numbers in HCL",
    steppe: "about 16 digits",
    nomad: "about 150 digits",
    evidence: [],
  },
  {
    subject: "`/v1/agent/monitor/export`",
    steppe: "404",
    nomad: "exports the agent's stored log",
    evidence: [],
  },
  {
    subject: "the job-level `Update` field",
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
    nomad: "the parent job's version",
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
    nomad: "the implicit default identity",
    evidence: [["objects/job/TaskGroups/0/Tasks/0/Identity", null]],
  },
];

export const EVIDENCE: readonly Evidence[] = [...Object.values(INTENDED).flat(), ...KNOWN_FAULTS].flatMap(
  (it) => it.evidence,
);

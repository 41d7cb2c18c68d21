// What is told of routes beside what the table of routes knows: titles, bodies, answers, parameters of their own.

export interface Operation {
  readonly summary: string;
  /** Message of the request's body. */
  readonly body?: string;
  /** Message of the answer, or of each item of a list. */
  readonly answer?: string;
  readonly list?: true;
  /** Beside those that all reads, lists or writes take: name to what it means. */
  readonly params?: Readonly<Record<string, string>>;
  /** Not JSON. */
  readonly type?: string;
}

const TASK = { task: "Name of the task." };
const FILE = { path: "In the allocation's directory." };
const NODE = { node_id: "Of the node; the agent's own unless given." };

/** A route that any method asks alike. */
function byAny(path: string, operation: Operation): Record<string, Operation> {
  return Object.fromEntries(["GET", "PUT", "POST", "DELETE"].map((method) => [`${method} ${path}`, operation]));
}

/** By path; of a path with several methods the one given first is what a method without a line of its own has. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  "PUT /v1/jobs/parse": {
    summary: "Turn a job file (HCL, or HCL's JSON syntax) into a job",
    body: "JobsParseRequest",
    answer: "Job",
  },
  "GET /v1/jobs/statuses": {
    summary: "List jobs as dashboards show them",
    params: { include_children: "Children too." },
  },
  "POST /v1/jobs/statuses": { summary: "The same of the jobs that the body names" },
  "PUT /v1/validate/job": { summary: "Tell what is wrong with a job", body: "JobRegisterRequest" },
  "PUT /v1/job/{id}/dispatch": {
    summary: "Launch a parameterized job",
    body: "JobDispatchRequest",
    params: { idempotency_token: "A repeat with the same one launches nothing." },
  },
  "PUT /v1/job/{id}/dispatch/payload": { summary: "Launch a parameterized job, with the body as its payload" },
  "GET /v1/job/{id}/scale": { summary: "Counts and scaling events of a job's groups" },
  "PUT /v1/job/{id}/scale": { summary: "Set a group's count, or note why it was not set", body: "JobScaleRequest" },
  "GET /v1/job/{id}/services": { summary: "List a job's services", answer: "ServiceRegistration", list: true },
  "GET /v1/job/{id}/submission": {
    summary: "The text that a version was made from",
    answer: "JobSubmission",
    params: { version: "Of the job; required." },
  },
  "GET /v1/job/{id}/actions": { summary: "List the commands that a job gives names", answer: "JobAction", list: true },
  "GET /v1/job/{id}/action": {
    summary: "Run such a command in a task, by websocket; messages as those of exec",
    params: {
      action: "Its name.",
      ...TASK,
      group: "Of the allocation, where none is named.",
      allocID: "The allocation; any that runs unless given.",
      tty: "Give the command a terminal.",
      ws_handshake: "The first message is the token.",
    },
  },
  "PUT /v1/job/{id}/tag": { summary: "Give a version a name: /v1/job/<id>/versions/<name>/tag", body: "JobTagRequest" },
  "DELETE /v1/job/{id}/tag": { summary: "Take a version's name away" },
  "GET /v1/evaluations/count": { summary: "Count evaluations" },
  "DELETE /v1/evaluations": { summary: "Forget evaluations, while the broker is paused" },
  "PUT /v1/allocation/{id}/stop": {
    summary: "Stop an allocation, which is replaced elsewhere",
    params: { no_shutdown_delay: "Do not wait for the shutdown delay." },
  },
  "GET /v1/allocation/{id}/services": {
    summary: "List an allocation's services",
    answer: "ServiceRegistration",
    list: true,
  },
  "GET /v1/allocation/{id}/checks": { summary: "What the checks of an allocation's services answered last, by ID" },
  "GET /v1/deployment/allocations/{id}": {
    summary: "List a deployment's allocations",
    answer: "AllocListStub",
    list: true,
  },
  "PUT /v1/deployment/fail/{id}": { summary: "Fail a deployment" },
  "PUT /v1/deployment/pause/{id}": { summary: "Pause a deployment, or go on", body: "DeploymentPauseRequest" },
  "PUT /v1/deployment/promote/{id}": { summary: "Promote canaries", body: "DeploymentPromoteRequest" },
  "PUT /v1/deployment/unblock/{id}": { summary: "Let a region's deployment go on" },
  "PUT /v1/deployment/allocation-health/{id}": {
    summary: "Say which allocations are healthy",
    body: "DeploymentAllocHealthRequest",
  },
  "GET /v1/scaling/policies": {
    summary: "List scaling policies",
    answer: "ScalingPolicyListStub",
    list: true,
    params: { job: "Only of this job.", type: "Only of this type." },
  },
  "GET /v1/scaling/policy/{id}": { summary: "Read a scaling policy", answer: "ScalingPolicy" },
  "GET /v1/services": { summary: "List services by namespace" },
  "GET /v1/service/{id}": {
    summary: "List the registrations of a service",
    answer: "ServiceRegistration",
    list: true,
    params: { choose: "`<number>|<key>`: so many of them, the same for the same key." },
  },
  "DELETE /v1/service/{id}": { summary: "Take a registration away: /v1/service/<name>/<id>" },
  "GET /v1/namespaces": { summary: "List namespaces", answer: "Namespace", list: true },
  "PUT /v1/namespace": { summary: "Make or change a namespace", body: "Namespace" },
  "GET /v1/namespace/{id}": { summary: "Read a namespace", answer: "Namespace" },
  "PUT /v1/namespace/{id}": { summary: "Make or change the namespace of that name", body: "Namespace" },
  "DELETE /v1/namespace/{id}": { summary: "Delete a namespace that nothing in its region uses" },
  "GET /v1/node/pools": { summary: "List node pools", answer: "NodePool", list: true },
  "PUT /v1/node/pools": { summary: "Make or change a node pool", body: "NodePool" },
  "GET /v1/node/pool/{id}": { summary: "Read a node pool", answer: "NodePool" },
  "PUT /v1/node/pool/{id}": { summary: "Make or change the node pool of that name", body: "NodePool" },
  "DELETE /v1/node/pool/{id}": { summary: "Delete a node pool that nothing in its region uses" },
  "GET /v1/node/pool/{id}/nodes": { summary: "List a pool's nodes", answer: "NodeListStub", list: true },
  "GET /v1/node/pool/{id}/jobs": { summary: "List a pool's jobs", answer: "JobListStub", list: true },
  "PUT /v1/system/gc": { summary: "Collect garbage now" },
  "PUT /v1/system/reconcile/summaries": { summary: "Recount the allocations of all job summaries" },
  "GET /v1/client/fs/ls/{id}": { summary: "List a folder of an allocation", params: FILE },
  "GET /v1/client/fs/stat/{id}": { summary: "Describe a file of an allocation", params: FILE },
  "GET /v1/client/fs/cat/{id}": { summary: "Read a file of an allocation", params: FILE, type: "text/plain" },
  "GET /v1/client/fs/readat/{id}": {
    summary: "Read part of a file",
    params: { ...FILE, offset: "First byte.", limit: "Number of bytes." },
    type: "text/plain",
  },
  "GET /v1/client/fs/stream/{id}": {
    summary: "Follow a file, in frames",
    params: {
      ...FILE,
      offset: "Bytes.",
      origin: "`start` or `end`.",
      follow: "Go on at its end.",
      plain: "Text, no frames.",
    },
  },
  "GET /v1/client/fs/logs/{id}": {
    summary: "Follow a task's output",
    params: {
      ...TASK,
      type: "`stdout` or `stderr`.",
      offset: "Bytes.",
      origin: "`start` or `end`.",
      follow: "Go on at its end.",
      plain: "Text, no frames.",
    },
  },
  ...byAny("/v1/client/stats", { summary: "Usage of a node", params: NODE }),
  ...byAny("/v1/client/gc", { summary: "Remove files of allocations that have ended on a node", params: NODE }),
  "GET /v1/client/metadata": { summary: "Metadata of a node", params: NODE },
  "PUT /v1/client/metadata": { summary: "Set metadata of a node while it runs", params: NODE },
  ...byAny("/v1/client/allocation/{id}/stats", { summary: "Usage of an allocation", params: TASK }),
  "GET /v1/client/allocation/{id}/checks": { summary: "What the checks of its services answered last, by ID" },
  "GET /v1/client/allocation/{id}/snapshot": {
    summary: "Its data and its tasks' local files as a tar archive, once it has ended",
  },
  ...byAny("/v1/client/allocation/{id}/restart", { summary: "Restart tasks: `TaskName`, or `AllTasks`" }),
  "PUT /v1/client/allocation/{id}/signal": { summary: "Send a task a signal: `Signal` and `Task`" },
  ...byAny("/v1/client/allocation/{id}/gc", { summary: "Remove the files of an allocation that has ended" }),
  "GET /v1/client/allocation/{id}/exec": {
    summary: "Run a command in a task, by websocket",
    params: {
      ...TASK,
      command: "A list of words, in JSON.",
      tty: "Give it a terminal.",
      ws_handshake: "The first message is the token.",
    },
  },
  ...byAny("/v1/client/allocation/{id}", { summary: "Not found: what is asked for stands behind the ID" }),
  "GET /v1/client/allocation/{id}/pause": { summary: "Of the paid edition: refused", params: TASK },
  "PUT /v1/client/allocation/{id}/pause": { summary: "Of the paid edition: refused" },
  "GET /v1/jobs": {
    summary: "List jobs",
    answer: "JobListStub",
    list: true,
    params: { meta: "Show the jobs' meta." },
  },
  "PUT /v1/jobs": { summary: "Register or update a job", body: "JobRegisterRequest" },
  "GET /v1/job/{id}": { summary: "Read a job", answer: "Job" },
  "PUT /v1/job/{id}": { summary: "Register or update the job of that ID", body: "JobRegisterRequest" },
  "DELETE /v1/job/{id}": {
    summary: "Stop a job",
    params: {
      purge: "Forget it as well.",
      global: "In every region.",
      eval_priority: "Priority of the evaluation.",
      no_shutdown_delay: "Do not wait for the groups' shutdown delay.",
    },
  },
  "PUT /v1/job/{id}/evaluate": { summary: "Create a new evaluation of a job", body: "JobEvaluateRequest" },
  "GET /v1/job/{id}/allocations": {
    summary: "List a job's allocations",
    answer: "AllocListStub",
    list: true,
    params: { all: "Also of earlier jobs of the same ID." },
  },
  "GET /v1/job/{id}/evaluations": { summary: "List a job's evaluations", answer: "Evaluation", list: true },
  "PUT /v1/job/{id}/periodic/force": { summary: "Launch a periodic job now" },
  "PUT /v1/job/{id}/plan": { summary: "Tell what a registration would do", body: "JobPlanRequest" },
  "GET /v1/job/{id}/summary": { summary: "Count a job's allocations by status", answer: "JobSummary" },
  "GET /v1/job/{id}/versions": { summary: "List a job's versions", params: { diffs: "With what changed." } },
  "PUT /v1/job/{id}/revert": { summary: "Go back to a version", body: "JobRevertRequest" },
  "PUT /v1/job/{id}/stable": { summary: "Mark a version stable", body: "JobStabilityRequest" },
  "GET /v1/job/{id}/deployments": { summary: "List a job's deployments", answer: "Deployment", list: true },
  "GET /v1/job/{id}/deployment": { summary: "Read a job's newest deployment", answer: "Deployment" },
  "GET /v1/evaluations": {
    summary: "List evaluations",
    answer: "Evaluation",
    list: true,
    params: { job: "Only of this job.", status: "Only of this status." },
  },
  "GET /v1/evaluation/{id}": { summary: "Read an evaluation", answer: "Evaluation" },
  "GET /v1/evaluation/{id}/allocations": {
    summary: "List what an evaluation placed",
    answer: "AllocListStub",
    list: true,
  },
  "GET /v1/allocations": { summary: "List allocations", answer: "AllocListStub", list: true },
  "GET /v1/allocation/{id}": { summary: "Read an allocation", answer: "Allocation" },
  "GET /v1/nodes": { summary: "List nodes", answer: "NodeListStub", list: true },
  "GET /v1/node/{id}": { summary: "Read a node", answer: "Node" },
  "GET /v1/node/{id}/allocations": { summary: "List a node's allocations", answer: "Allocation", list: true },
  "PUT /v1/node/{id}/drain": { summary: "Begin or end a drain", body: "NodeDrainRequest" },
  "PUT /v1/node/{id}/eligibility": {
    summary: "Say whether a node takes allocations",
    body: "NodeEligibilityRequest",
  },
  "PUT /v1/node/{id}/evaluate": { summary: "Evaluate the jobs that a node concerns" },
  "PUT /v1/node/{id}/purge": { summary: "Forget a node" },
  "GET /v1/deployments": { summary: "List deployments", answer: "Deployment", list: true },
  "GET /v1/deployment/{id}": { summary: "Read a deployment", answer: "Deployment" },
  "GET /v1/event/stream": {
    summary: "Follow what changes, a line of JSON for each entry of the log",
    params: {
      topic: "`Job`, `Job:web` or `*`; may be repeated.",
      index: "The first that is wanted, or `now`.",
      payload: "`false`: only what changed.",
    },
  },
  "GET /v1/queued-writes": {
    summary: "List the writes that wait for regions that cannot be reached",
    answer: "QueuedWrite",
    list: true,
  },
  "GET /v1/queued-write/{id}": { summary: "Tell what became of such a write", answer: "QueuedWrite" },
  "DELETE /v1/queued-write/{id}": { summary: "Take such a write back, unless it was sent" },
  "GET /v1/agent/self": { summary: "Configuration, member and figures of this agent" },
  "GET /v1/agent/members": { summary: "Servers of all regions" },
  "GET /v1/agent/health": { summary: "Whether this agent is well", params: { type: "`server` or `client`." } },
  "PUT /v1/agent/join": { summary: "Join servers of other regions", params: { address: "`host:port`, repeated." } },
  "PUT /v1/agent/force-leave": {
    summary: "Say that a failed server has left",
    params: { node: "Its member name.", prune: "Do not even show it." },
  },
  "GET /v1/agent/monitor": {
    summary: "Follow this agent's log",
    params: {
      log_level: "TRACE to ERROR; INFO unless given.",
      log_json: "Lines of JSON.",
      plain: "Plain text instead of frames.",
      node_id: "Of the agent of this node.",
      server_id: "Of this server: its name, ID or `leader`.",
    },
  },
  "GET /v1/agent/pprof/{id}": {
    summary: "A profile of this process, where debugging is enabled: profile, heap, cmdline",
    params: { seconds: "How long to measure." },
  },
  "GET /v1/metrics": { summary: "Figures of this agent", params: { format: "`prometheus` for its text format." } },
  "GET /v1/regions": { summary: "Names of regions with a live server" },
  "GET /v1/operator/regions": { summary: "All known regions, and whether each can be reached" },
  "DELETE /v1/operator/region/{id}": { summary: "Forget a region that has no live server" },
  "GET /v1/status/leader": { summary: "gRPC address of the server that leads" },
  "GET /v1/status/peers": { summary: "gRPC addresses of the region's servers" },
  "GET /v1/status/summary": { summary: "What a region has, in numbers", answer: "StatusSummaryResponse" },
  "GET /v1/operator/scheduler/configuration": { summary: "Read how a region schedules" },
  "PUT /v1/operator/scheduler/configuration": {
    summary: "Set how a region schedules",
    body: "SchedulerConfiguration",
    params: { cas: "Only where this is the ModifyIndex." },
  },
  "GET /v1/operator/raft/configuration": { summary: "Who keeps the region's log" },
  "PUT /v1/operator/raft/transfer-leadership": {
    summary: "Hand the lease over",
    params: { id: "Of the server that takes it.", address: "Its gRPC address." },
  },
  "GET /v1/operator/autopilot/health": { summary: "Whether the region's servers are well; 429 when not" },
  "GET /v1/agent/host": {
    summary: "The machine of an agent, where debugging is enabled",
    params: { node_id: "Of the agent of this node.", server_id: "Of this server." },
  },
  "GET /v1/operator/snapshot": { summary: "The region's state, as a file", type: "application/x-steppe-snapshot" },
  "PUT /v1/operator/snapshot": { summary: "Replace the region's state by a file's" },
  "PUT /v1/var/{id}": {
    summary: "Write a variable, or its lock",
    body: "Variable",
    params: {
      cas: "Only where this is the ModifyIndex.",
      "lock-acquire": "Hold the variable.",
      "lock-renew": "Go on holding it.",
      "lock-release": "Hold it no more.",
    },
  },
  "GET /v1/openapi.json": { summary: "This document" },
};

// The routes that this repository calls, named as in the OpenAPI document. A test checks that each is served.
import type * as proto from "@steppe/proto";
import type * as json from "./bodies.ts";

type Rows<T> = json.InRegion<T>[];
type Evaluated = { EvalID: string; Warnings?: string };

/** The body of each route's response; `unknown` where no caller reads it. */
export interface Routes {
  "GET /v1/jobs": Rows<json.JobListStub>;
  "PUT /v1/jobs": json.WithWarnings<proto.JobRegisterResponse>;
  "PUT /v1/jobs/parse": json.Job;
  "GET /v1/jobs/regions": json.JobRegions[];
  "GET /v1/jobs/statuses": Rows<json.JobStatus>;
  "POST /v1/jobs/statuses": Rows<json.JobStatus>;
  "PUT /v1/validate/job": json.WithWarnings<proto.JobValidateResponse>;
  "GET /v1/job/{id}": json.Job;
  "PUT /v1/job/{id}": json.WithWarnings<proto.JobRegisterResponse>;
  "DELETE /v1/job/{id}": Evaluated;
  "GET /v1/job/{id}/allocations": json.AllocListStub[];
  "GET /v1/job/{id}/deployment": json.Deployment | null;
  "GET /v1/job/{id}/deployments": json.Deployment[];
  "GET /v1/job/{id}/evaluations": json.Evaluation[];
  "GET /v1/job/{id}/regions": json.JobRegions;
  "GET /v1/job/{id}/services": json.ServiceRegistration[];
  "GET /v1/job/{id}/submission": json.JobSubmission;
  "GET /v1/job/{id}/summary": json.JobSummary;
  "GET /v1/job/{id}/versions": { Versions: json.Job[]; Diffs: json.JobDiff[] | null };
  "PUT /v1/job/{id}/dispatch": proto.JobDispatchResponse;
  "PUT /v1/job/{id}/evaluate": Evaluated;
  "PUT /v1/job/{id}/handover": { Index: number };
  "PUT /v1/job/{id}/periodic/force": Evaluated;
  "PUT /v1/job/{id}/plan": json.JobPlan;
  "PUT /v1/job/{id}/revert": json.WithWarnings<proto.JobRegisterResponse>;
  "GET /v1/job/{id}/scale": json.Json<proto.JobScaleStatus>;
  "PUT /v1/job/{id}/scale": Evaluated;
  "PUT /v1/job/{id}/tag": unknown;
  "DELETE /v1/job/{id}/tag": unknown;
  "GET /v1/scaling/policies": json.Json<proto.ScalingPolicyListStub>[];
  "GET /v1/scaling/policy/{id}": json.Json<proto.ScalingPolicy>;

  "GET /v1/evaluations": Rows<json.Evaluation>;
  "DELETE /v1/evaluations": { Count: number };
  "GET /v1/evaluations/count": { Count: number };
  "GET /v1/evaluation/{id}": json.Evaluation;
  "GET /v1/evaluation/{id}/allocations": json.AllocListStub[];
  "GET /v1/trace/{id}": json.Span[];
  "GET /v1/job/{id}/trace": json.Span[];
  "GET /v1/evaluation/{id}/trace": json.Span[];
  "GET /v1/deployments": Rows<json.Deployment>;
  "GET /v1/deployment/{id}": json.Deployment;
  "PUT /v1/deployment/fail/{id}": Evaluated;
  "PUT /v1/deployment/pause/{id}": Evaluated;
  "PUT /v1/deployment/promote/{id}": Evaluated;
  "PUT /v1/deployment/unblock/{id}": Evaluated;

  "GET /v1/allocations": Rows<json.AllocListStub>;
  "GET /v1/allocation/{id}": json.Allocation;
  "GET /v1/allocation/{id}/services": json.ServiceRegistration[];
  "PUT /v1/allocation/{id}/stop": Evaluated;
  "GET /v1/client/allocation/{id}/checks": Record<string, json.CheckResult>;
  "GET /v1/client/allocation/{id}/pending": { Tasks: Record<string, string> };
  "GET /v1/client/allocation/{id}/stats": json.Usage & { Tasks: Record<string, json.Usage> };
  "PUT /v1/client/allocation/{id}/restart": unknown;
  "PUT /v1/client/allocation/{id}/signal": unknown;
  "GET /v1/client/fs/ls/{id}": json.FileStat[];
  "GET /v1/client/fs/stat/{id}": json.FileStat;
  "GET /v1/client/metadata": json.NodeMeta;
  "PUT /v1/client/metadata": json.NodeMeta;
  "GET /v1/client/stats": json.HostStats;

  "GET /v1/nodes": Rows<json.NodeListStub>;
  "GET /v1/node/{id}": json.Node;
  "GET /v1/node/{id}/allocations": json.Allocation[];
  "PUT /v1/node/{id}/drain": unknown;
  "PUT /v1/node/{id}/eligibility": unknown;
  "GET /v1/node/pools": Rows<json.NodePool>;
  "PUT /v1/node/pools": unknown;
  "GET /v1/node/pool/{id}": json.NodePool;
  "DELETE /v1/node/pool/{id}": unknown;
  "GET /v1/node/pool/{id}/jobs": Rows<json.JobListStub>;
  "GET /v1/node/pool/{id}/nodes": Rows<json.NodeListStub>;

  "GET /v1/namespaces": Rows<json.Namespace>;
  "PUT /v1/namespace": unknown;
  "GET /v1/namespace/{id}": json.Namespace;
  "DELETE /v1/namespace/{id}": unknown;
  "GET /v1/services": Rows<{ Namespace: string; Services: json.Json<Omit<proto.ServiceStub, "Namespace">>[] }>;
  "GET /v1/service/{id}": Rows<json.ServiceRegistration>;
  "DELETE /v1/service/{id}": unknown;
  "GET /v1/volumes": Rows<json.Json<proto.HostVolumeStub>>;
  "GET /v1/volume/host/{id}": json.HostVolume;
  "DELETE /v1/volume/host/{id}": unknown;
  "PUT /v1/volume/host/create": { Volume: json.HostVolume };
  "PUT /v1/volume/host/register": { Volume: json.HostVolume };
  "GET /v1/vars": Rows<json.VariableMetadata>;
  "GET /v1/var/{id}": json.Variable;
  "PUT /v1/var/{id}": json.Variable;
  "DELETE /v1/var/{id}": unknown;
  "GET /v1/var-status/{id}": json.Json<proto.VariableStatus>;
  "PUT /v1/search": { Matches: Record<string, string[] | null> };
  "POST /v1/search/fuzzy": json.FuzzyMatches;

  "PUT /v1/acl/bootstrap": json.AclToken;
  "GET /v1/acl/tokens": Omit<json.AclToken, "SecretID">[];
  "PUT /v1/acl/token": json.AclToken;
  "GET /v1/acl/token/self": json.AclToken;
  "GET /v1/acl/token/{id}": json.AclToken;
  "PUT /v1/acl/token/{id}": json.AclToken;
  "DELETE /v1/acl/token/{id}": unknown;
  "GET /v1/acl/policies": json.AclPolicyListStub[];
  "GET /v1/acl/policy/self": json.AclPolicyListStub[];
  "GET /v1/acl/policy/{id}": json.Json<proto.AclPolicy>;
  "PUT /v1/acl/policy/{id}": unknown;
  "DELETE /v1/acl/policy/{id}": unknown;
  "GET /v1/acl/roles": json.AclRole[];
  "PUT /v1/acl/role": json.AclRole;
  "GET /v1/acl/role/name/{id}": json.AclRole;
  "GET /v1/acl/role/{id}": json.AclRole;
  "PUT /v1/acl/role/{id}": json.AclRole;
  "DELETE /v1/acl/role/{id}": unknown;
  "GET /v1/acl/auth-methods": json.Json<proto.AclAuthMethodListStub>[];
  "PUT /v1/acl/auth-method": json.AclAuthMethod;
  "GET /v1/acl/auth-method/{id}": json.AclAuthMethod;
  "PUT /v1/acl/auth-method/{id}": json.AclAuthMethod;
  "DELETE /v1/acl/auth-method/{id}": unknown;
  "GET /v1/acl/binding-rules": json.Json<proto.AclBindingRuleListStub>[];
  "PUT /v1/acl/binding-rule": json.AclBindingRule;
  "GET /v1/acl/binding-rule/{id}": json.AclBindingRule;
  "PUT /v1/acl/binding-rule/{id}": json.AclBindingRule;
  "DELETE /v1/acl/binding-rule/{id}": unknown;
  "PUT /v1/acl/login": json.AclToken;
  "PUT /v1/acl/oidc/auth-url": { AuthURL: string };
  "PUT /v1/acl/oidc/complete-auth": json.AclToken;
  "PUT /v1/acl/identity/client-introduction-token": { JWT: string };
  "GET /v1/acl/replication": json.AclReplicationStatus;
  "PUT /v1/acl/replication/resume": json.AclReplicationStatus;

  "GET /v1/agent/members": { ServerName: string; ServerRegion: string; Members: json.Member[] };
  "PUT /v1/agent/force-leave": unknown;
  "PUT /v1/agent/join": { num_joined: number; error: string };
  "GET /v1/agent/servers": string[];
  "PUT /v1/agent/servers": unknown;
  "GET /v1/agent/host": unknown;
  "GET /v1/agent/self": { stats: Record<string, Record<string, string>> };
  "GET /v1/metrics": { Gauges: { Name: string; Value: number }[] };
  "GET /v1/regions": string[];
  "GET /v1/status/leader": string;
  "GET /v1/status/scheduling": json.SchedulingStatus;
  "GET /v1/status/summary": json.RegionSummary;
  "GET /v1/queued-writes": proto.QueuedWrite[];
  "GET /v1/operator/autopilot/configuration": json.AutopilotConfiguration;
  "PUT /v1/operator/autopilot/configuration": boolean;
  "GET /v1/operator/autopilot/health": json.AutopilotHealth;
  "GET /v1/operator/scheduler/configuration": { SchedulerConfig: json.Json<proto.SchedulerConfiguration> };
  "PUT /v1/operator/scheduler/configuration": { Updated: boolean };
  "GET /v1/operator/keyring/keys": json.Json<proto.RootKeyMeta>[];
  "DELETE /v1/operator/keyring/key/{id}": unknown;
  "PUT /v1/operator/keyring/rotate": { Key: json.Json<proto.RootKeyMeta> };
  "GET /v1/operator/keyring/status": json.Json<proto.KeyringStatus>;
  "PUT /v1/operator/keyring/reset": { Key: json.Json<proto.RootKeyMeta> };
  "GET /v1/operator/raft/configuration": json.RegionLog;
  "DELETE /v1/operator/raft/peer": unknown;
  "PUT /v1/operator/raft/transfer-leadership": unknown;
  "GET /v1/operator/regions": { Name: string; Reachable: boolean }[];
  "GET /v1/operator/regions/status": json.RegionStatus[];
  "GET /v1/operator/region/{id}": json.RegionStatus;
  "PUT /v1/operator/region/{id}/drain": unknown;
  "PUT /v1/operator/region/{id}/undrain": unknown;
  "PUT /v1/operator/region/{id}/fail": unknown;
  "DELETE /v1/operator/region/{id}": unknown;
  "PUT /v1/operator/snapshot": { Index: number; Warnings?: string };
  "PUT /v1/system/gc": unknown;
  "PUT /v1/system/reconcile/summaries": unknown;
  "GET /.well-known/jwks.json": { keys: unknown[] };
}

export type Route = keyof Routes;

/** Routes that answer with bytes, lines or a websocket. */
export type StreamRoute =
  | "GET /v1/agent/monitor"
  | "GET /v1/client/allocation/{id}/exec"
  | "GET /v1/client/fs/cat/{id}"
  | "GET /v1/client/fs/logs/{id}"
  | "GET /v1/client/fs/readat/{id}"
  | "GET /v1/client/fs/stream/{id}"
  | "GET /v1/event/stream"
  | "GET /v1/operator/snapshot";

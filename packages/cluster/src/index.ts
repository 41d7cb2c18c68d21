// Local clusters of several regions, and the faults that tests, `steppe cluster` and the web UI inject into them.

export { type ClientContainer, mountArguments, startClientContainer } from "./backends/docker/client-container.ts";
export {
  type ComposeProject,
  checkServices,
  composeFiles,
  readCompose,
} from "./backends/docker/compose/read-project.ts";
export { containerSecrets, declaredSecrets, secretVariables } from "./backends/docker/compose/secrets.ts";
export type { ContainerSettings } from "./cluster-handle.ts";
export { callControls, findControls, startDaemon, suspendCluster } from "./daemon/background.ts";
export { type ControlServer, openControls } from "./daemon/control-server.ts";
export { type ClusterEvent, type ClusterStatus, Controls, type ProcessStatus } from "./daemon/controls.ts";
export { type AnyCluster, type Recipe, runDaemon } from "./daemon/daemon.ts";
export { readState } from "./daemon/state-file.ts";
export { reap, takeDown } from "./daemon/take-down.ts";
export { describeDamage, describeDiskHits } from "./disks/disks.ts";
export { formatDuration, parseDuration } from "./duration.ts";
export {
  ALL_OTHERS,
  containerProblem,
  DNS_MODES,
  describeContainers,
  isComposeContainer,
  isOneOff,
  liveCopyHints,
  MOUNT_MODES,
  readChoices,
  rejectOutsider,
  serviceNames,
  servicesNamed,
  shortName,
} from "./faults/compose-services.ts";
export { regionLedBy } from "./faults/leaders.ts";
export { isFault, missingDisks, OPERATION_KINDS, OPERATIONS, outageOf, stopsService } from "./faults/operations.ts";
export { type Parameter, VALUE_TYPES } from "./faults/parameters.ts";
export { formatOperation, parseOperation, readOperation } from "./faults/read-operation.ts";
export { describeShutdown } from "./faults/shutdown.ts";
export { processesTargeted, splitByState } from "./faults/targets.ts";
export { undoRank } from "./faults/undo-order.ts";
export { explainNoCluster, NoCluster } from "./folder/daemon-file.ts";
export { hasLostReader } from "./host/closed-pipe.ts";
export { installedPath, steppeCommand } from "./host/command.ts";
export { dockerLines } from "./host/docker.ts";
export { defaultFolder } from "./host/files.ts";
export { isLocalHost } from "./host/local-host.ts";
export { sendSignal } from "./host/process-table.ts";
export { NO_TASK, openTunnel, serveTunnel } from "./http/tunnel.ts";
export { driversOf, isSingleton, type JobSpec, NEEDS_DOCKER_JOBS, namespaceOf, regionsOf } from "./jobs/spec.ts";
export { processLogs } from "./logs/kept-logs.ts";
export { REDACTED } from "./logs/mask.ts";
export { MergedLogs, type ProcessLine } from "./logs/merged-logs.ts";
export { redact, redactBytes, type Secrets } from "./logs/redact.ts";
export { secretsOfJob, secretsOfVariables } from "./logs/secret-values.ts";
export { parseLatency } from "./network/latency.ts";
export { onEach } from "./process.ts";
export * from "./testing.ts";
export { checkLogLevel, checkNetwork, checkNetworkInterface, DEFAULT_REGIONS } from "./topology/options.ts";
export { planTopology } from "./topology/topology.ts";

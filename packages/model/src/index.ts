export { own, setOwn } from "@steppe/proto";
export { isLoopback, joinAddress } from "./address.ts";
export { isReportedIds, packReports, type Report, reportedIds } from "./allocation-reports.ts";
export { majorityOf, sum } from "./arithmetic.ts";
export { formatByteSize, parseByteSize } from "./byte-size.ts";
export { type CanonicalDefaults, canonicalizeJob, canonicalizing } from "./canonicalize/job.ts";
export { checkedService } from "./checked-service.ts";
export {
  type ClaimAsk,
  claimAskOf,
  type DeviceAsk,
  type DeviceKind,
  type GivenPort,
  givenPorts,
  isDeviceKind,
  type PortAsk,
} from "./claims.ts";
export { type Clock, type Logger, type Random, silentLogger } from "./clock.ts";
export { computedClass } from "./computed-class.ts";
export { coreSpeed, reservableCores } from "./cores.ts";
export {
  ALLOCATION_DESCRIPTIONS,
  blockedEvaluationExists,
  DEPLOYMENT_DESCRIPTIONS,
  deliveryLimitReached,
  EVALUATION_DESCRIPTIONS,
  evaluationSuccessful,
  jobDeleted,
  maximumAttemptsReached,
  noRollbackTargetDescription,
  preemptedBy,
  rollbackDescription,
  rollbackNoOpDescription,
  unknownTrigger,
} from "./descriptions.ts";
export {
  combinedMeta,
  failoverSettingsChanged,
  groupUpdate,
  isRestarted,
  preferencesChanged,
  specChanged,
} from "./diff.ts";
export { DISPATCH_PAYLOAD_MAX, type Dispatch, dispatchedChild, dispatchProblem } from "./dispatch.ts";
export { type ErrorCode, GRPC_STATUS, HTTP_STATUS, isErrorCode, SteppeError } from "./errors.ts";
export { type FailoverPolicy, failoverPolicyOf } from "./failover.ts";
export { Fifo } from "./fifo.ts";
export { type AppendFile, FileError, type FileErrorCode, type Files } from "./files.ts";
export { compileFilter, type FilterSubject } from "./filter/compile.ts";
export { globMatcher, matchesGlob } from "./glob.ts";
export { compareText, quote, quoteList } from "./go-text.ts";
export { type GroupEnd, groupEnd } from "./group-end.ts";
export { type BoundedCache, boundedCache, heapBytes } from "./heap-bytes.ts";
export { deriveId, formatId, parseId } from "./ids.ts";
export { annotateDiff, diffJobs } from "./job-diff.ts";
export { fromJson, listToJson, toJson } from "./json.ts";
export { bareList, fieldsOf } from "./json-fields.ts";
export { JsonNumber, parseJson } from "./json-numbers.ts";
export { LEFT_OUT_WHEN_UNSET, NULL_ENTRY_WITHOUT } from "./json-writer.ts";
export { formatRegionVersions, isKnownVersion, knownRegions, parseRegionVersions } from "./known-regions.ts";
export { formatMovedPorts, type MovedPorts, parseMovedPorts } from "./moved-ports.ts";
export { multiError } from "./multi-error.ts";
export { countIn, isRegionalJob, namesRegions, regionalJob, regionsOf, registeredCounts } from "./multiregion.ts";
export { createMutex, type Mutex } from "./mutex.ts";
export { hasEffectOnNode, isNodeSession, nodeOutcomeUnknown } from "./node-calls.ts";
export { type OlderResources, olderResources } from "./older-resources.ts";
export { compareFields, compareItems, type Order, type OrderField, orderBy, pageToken } from "./order.ts";
export {
  cronSpecs,
  isParameterized,
  isPeriodic,
  isPeriodicActive,
  periodicChild,
  periodicChildId,
} from "./periodic.ts";
export { PORT_MAX, parsePortRanges } from "./port-ranges.ts";
export { recordOf } from "./record-of.ts";
export { compileRegexp, type Regexp } from "./regexp.ts";
export type { RegionServices } from "./region-services.ts";
export {
  isRescheduleEnabled,
  type NextReschedule,
  nextReschedule,
  RESCHEDULE_EVENTS_KEPT,
  trackReschedule,
} from "./reschedule.ts";
export { allocatedResources, type GroupResources, groupResources, wholeCores } from "./resources.ts";
export { backoffMs, exponentialMs, RETRY_MS, retry } from "./retry.ts";
export { sameMessage } from "./same.ts";
export type { Call, CallerAccess, Service, ServiceDefinition } from "./service.ts";
export { isShuttingDown } from "./shutting-down.ts";
export {
  FENCING_DRIVERS,
  type SingletonPolicy,
  type SingletonTiming,
  singletonPolicyOf,
  singletonTimingOf,
} from "./singleton.ts";
export {
  CLIENT_STATUSES,
  type ClientStatus,
  DESIRED_STATUSES,
  type DesiredStatus,
  EVALUATION_STATUSES,
  hasDeployments,
  isActiveDeployment,
  isClientTerminal,
  isServerTerminal,
  isTerminalAllocation,
  isTerminalEvaluation,
  JOB_STATUSES,
  JOB_TYPES,
  type JobStatus,
  type JobType,
  NODE_ELIGIBILITIES,
  type NodeEligibility,
  ranSuccessfully,
  STOPPED_BY_NODE,
  TRIGGERS,
  wasStoppedByNode,
} from "./status.ts";
export { atOnce, type Steps } from "./steps.ts";
export { isKnownTarget, isUniqueTarget, type NodeTargets, resolveTarget } from "./targets.ts";
export { hasTemplateSyntax } from "./template-syntax.ts";
export { counted, messageOf, shellQuote } from "./text.ts";
export {
  DAY,
  formatDuration,
  formatTime,
  HOUR,
  MILLISECOND,
  MINUTE,
  parseDuration,
  parseTime,
  SECOND,
} from "./time.ts";
export { allocationSpans, contextOfEvaluation, evaluationSpan, spanIdOf } from "./tracing/state-spans.ts";
export { formatTraceparent, parseTraceparent, type SpanContext } from "./tracing/traceparent.ts";
export { type SpanExporter, subjectOfWrite, Tracer } from "./tracing/tracer.ts";
export { decodeUtf8, type Utf8Options, utf8Decoder } from "./utf8.ts";
export { validateConstraints } from "./validate/constraint.ts";
export { metaProblems } from "./validate/environment.ts";
export { idProblems, limitProblems, validateJob, validating } from "./validate/job.ts";
export { DEFAULT_LIMITS, type ValidationLimits } from "./validate/limits.ts";
export { jobWarnings } from "./validate/warnings.ts";
export { type Constraints, isAtLeast, parseConstraints, satisfies, type VersionKind } from "./version.ts";
export { orAborted, pause, timer, untilAborted, within } from "./waiting.ts";

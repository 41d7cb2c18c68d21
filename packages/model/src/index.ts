export { own, setOwn } from "@steppe/proto";
export { isReportedIds, packReports, type Report, reportedIds } from "./allocation/allocation-reports.ts";
export { checkedService } from "./allocation/checked-service.ts";
export {
  type ClaimAsk,
  claimAskOf,
  type DeviceAsk,
  type DeviceKind,
  type GivenPort,
  givenPorts,
  isDeviceKind,
  type PortAsk,
} from "./allocation/claims.ts";
export { coreSpeed, reservableCores } from "./allocation/cores.ts";
export { type GroupEnd, groupEnd } from "./allocation/group-end.ts";
export { type OlderResources, olderResources } from "./allocation/older-resources.ts";
export { allocatedResources, type GroupResources, groupResources, wholeCores } from "./allocation/resources.ts";
export { isShuttingDown } from "./allocation/shutting-down.ts";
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
} from "./api/descriptions.ts";
export { formatRegionVersions, isKnownVersion, knownRegions, parseRegionVersions } from "./api/known-regions.ts";
export { hasEffectOnNode, isNodeSession, nodeOutcomeUnknown } from "./api/node-calls.ts";
export { compareFields, compareItems, type Order, type OrderField, orderBy, pageToken } from "./api/order.ts";
export type { RegionServices } from "./api/region-services.ts";
export { regionsToCall, roundsPerTurn } from "./api/region-turns.ts";
export type { Call, CallerAccess, HttpExchange, Service, ServiceDefinition } from "./api/service.ts";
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
} from "./api/status.ts";
export { majorityOf, sum } from "./arithmetic.ts";
export { type CanonicalDefaults, canonicalizeJob, canonicalizing } from "./canonicalize/job.ts";
export {
  combinedMeta,
  failoverSettingsChanged,
  groupUpdate,
  isRestarted,
  preferencesChanged,
  specChanged,
} from "./diff/diff.ts";
export { annotateDiff, diffJobs } from "./diff/job-diff.ts";
export { sameMessage } from "./diff/same.ts";
export { type ErrorCode, GRPC_STATUS, HTTP_STATUS, isErrorCode, RETRY_AFTER_MS, SteppeError } from "./errors.ts";
export { compileFilter, type FilterSubject } from "./filter/compile.ts";
export { deriveId, formatId, parseId } from "./ids.ts";
export { DISPATCH_PAYLOAD_MAX, type Dispatch, dispatchedChild, dispatchProblem } from "./job/dispatch.ts";
export { type FailoverPolicy, failoverPolicyOf } from "./job/failover.ts";
export { countIn, isRegionalJob, namesRegions, regionalJob, regionsOf, registeredCounts } from "./job/multiregion.ts";
export {
  cronSpecs,
  isParameterized,
  isPeriodic,
  isPeriodicActive,
  periodicChild,
  periodicChildId,
} from "./job/periodic.ts";
export {
  isRescheduleEnabled,
  type NextReschedule,
  nextReschedule,
  RESCHEDULE_EVENTS_KEPT,
  trackReschedule,
} from "./job/reschedule.ts";
export {
  FENCING_DRIVERS,
  type SingletonPolicy,
  type SingletonTiming,
  singletonPolicyOf,
  singletonTimingOf,
} from "./job/singleton.ts";
export { isKnownTarget, isUniqueTarget, type NodeTargets, resolveTarget } from "./job/targets.ts";
export { fromJson, listToJson, toJson } from "./json/json.ts";
export { bareList, fieldsOf } from "./json/json-fields.ts";
export { JsonNumber, parseJson } from "./json/json-numbers.ts";
export { LEFT_OUT_WHEN_UNSET, NULL_ENTRY_WITHOUT } from "./json/json-writer.ts";
export { recordOf } from "./json/record-of.ts";
export { type Clock, type Logger, type Random, silentLogger } from "./machine/clock.ts";
export { type AppendFile, FileError, type FileErrorCode, type Files } from "./machine/files.ts";
export { type BoundedCache, boundedCache, heapBytes } from "./machine/heap-bytes.ts";
export { computedClass } from "./node/computed-class.ts";
export { formatMovedPorts, type MovedPorts, parseMovedPorts } from "./node/moved-ports.ts";
export { atOnce, type Steps } from "./steps.ts";
export { isLoopback, joinAddress } from "./text/address.ts";
export { formatByteSize, parseByteSize } from "./text/byte-size.ts";
export { globMatcher, matchesGlob } from "./text/glob.ts";
export { compareText, quote, quoteList } from "./text/go-text.ts";
export { multiError } from "./text/multi-error.ts";
export { PORT_MAX, parsePortRanges } from "./text/port-ranges.ts";
export { compileRegexp, type Regexp } from "./text/regexp.ts";
export { hasTemplateSyntax } from "./text/template-syntax.ts";
export { counted, messageOf, shellQuote } from "./text/text.ts";
export { decodeUtf8, type Utf8Options, utf8Decoder } from "./text/utf8.ts";
export { type Constraints, isAtLeast, parseConstraints, satisfies, type VersionKind } from "./text/version.ts";
export {
  ageOf,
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
export { validateConstraints } from "./validate/constraint.ts";
export { metaProblems } from "./validate/environment.ts";
export { idProblems, limitProblems, validateJob, validating } from "./validate/job.ts";
export { DEFAULT_LIMITS, type ValidationLimits } from "./validate/limits.ts";
export { jobWarnings } from "./validate/warnings.ts";

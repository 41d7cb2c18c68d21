export { accessOf, Callers } from "./access/callers.ts";
export { methodOf } from "./access/guard.ts";
export { NEEDS, type Need } from "./access/needs.ts";
export { boolField, type Fields, mapField, objectField, parseObject, stringField } from "./http/body.ts";
export { diffPieces, isLong } from "./http/diff-pieces.ts";
export type { HttpAgent, HttpReply, HttpRequest } from "./http/exchange.ts";
export { allocationJson, jobJson, jobPayload } from "./http/job-payload.ts";
export { metaFields, metaHeaders, missingHeader } from "./http/meta.ts";
export { rowsOfRegions, withRegion } from "./http/of-regions.ts";
export {
  allValues,
  boolParam,
  fingerprintOf,
  intParam,
  type Params,
  parseBool,
  parseParams,
  queryOf,
} from "./http/params.ts";
export { chooseEncoding, type Encoding, Payload } from "./http/payload.ts";
export {
  authToken,
  readOptions,
  readWrite,
  requiredBody,
  resolveRegion,
  type Target,
  targetOf,
  writeOptions,
} from "./http/target.ts";
export { createNodeAgents } from "./node-agents/node-agents.ts";
export { NodeCalls, noPathToNode } from "./node-agents/node-calls.ts";
export { NodeStreams } from "./node-agents/node-streams.ts";
export { createClientCalls } from "./resources/client-calls.ts";
export { localServices } from "./resources/region.ts";
export { type AgentAnswerer, createServerCalls } from "./resources/server-calls.ts";
export { copiedServices } from "./wrappers/copied-services.ts";
export { withAllRegions } from "./wrappers/services.ts";
export { withCopies } from "./wrappers/with-copies.ts";
export { withQueue } from "./wrappers/with-queue.ts";

export { answeredBy } from "@steppe/rpc";
export { accessOf, askForAcls } from "./access/callers.ts";
export { anyPermission } from "./access/rules.ts";
export { type Api, apiOver, servicesOf } from "./api.ts";
export type { Binding, Bindings, Param } from "./http/binding.ts";
export { boolField, type Fields, mapField, objectField, parseObject, stringField } from "./http/body.ts";
export {
  CHUNK_LENGTH,
  type HttpAgent,
  type HttpReply,
  type HttpRequest,
  type JsonList,
  textReply,
} from "./http/exchange.ts";
export { metaHeaders, missingHeader, READ_HEADERS } from "./http/meta.ts";
export {
  allValues,
  fingerprintOf,
  hasParam,
  type Params,
  parseBool,
  parseParams,
  queryOf,
  switchParam,
} from "./http/params.ts";
export { chooseEncoding, type Encoding, Payload } from "./http/payload.ts";
export { indexHeader, messageName } from "./http/replies.ts";
export {
  BYTES,
  type Described,
  needing,
  type ObjectShape,
  orNull,
  type ParamDocs,
  type Returns,
  type Scalar,
  type Shape,
  STRING_MAP,
  STRINGS,
} from "./http/shape.ts";
export {
  authToken,
  optionalBody,
  readOptions,
  readWrite,
  requiredBody,
  targetOf,
  writeOptions,
} from "./http/target.ts";
export type { Joined } from "./joined.ts";
export { type ApiRequest, type ApiResponse, destinationOf, tokenOf } from "./messages.ts";
export type { Method } from "./method.ts";
export { METHODS } from "./methods.ts";
export { createClientCalls } from "./node-agents/client-calls.ts";
export { createNodeAgents } from "./node-agents/node-agents.ts";
export { NodeCalls, noPathToNode } from "./node-agents/node-calls.ts";
export { NodeStreams } from "./node-agents/node-streams.ts";
export { createPipeline } from "./pipeline.ts";
export { serveFromReplica } from "./serve-from-replica.ts";
export { type AgentAnswerer, createServerCalls } from "./server-calls.ts";
export { ServerSecret } from "./server-secret.ts";

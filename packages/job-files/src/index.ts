export {
  decodeHcl,
  formatHcl,
  type HclFunction,
  parseJsonSource,
  parseNamespace,
  parseNodePool,
  parseVariable,
  parseVolume,
  type VariableFile,
} from "@steppe/jobspec";
export { decodeUtf8 } from "@steppe/model";
export { createParseJob } from "./parse-job.ts";
export { readJob } from "./read-job.ts";

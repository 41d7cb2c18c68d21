export { decodeHcl } from "../hcl/encoding.ts";
export { formatHcl } from "../hcl/format.ts";
export type { HclFunction } from "../hcl/functions.ts";
export { parseJson as parseJsonSource } from "../hcl/json.ts";
export { assignments } from "../job/variables.ts";
export { parseNamespace, parseNodePool, parseVariable, parseVolume, type VariableFile } from "../object-files.ts";
export { createParseJob } from "./parse-job.ts";
export { readJob } from "./read-job.ts";

export { formatHcl, type HclFunction, parseNamespace, parseNodePool } from "@steppe/jobspec";
export { decodeUtf8 } from "@steppe/model";
export { createParseJob } from "./parse-job.ts";
export { readItems, readJob, syntaxOf } from "./read-files.ts";

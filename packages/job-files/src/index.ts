export { formatHcl, type HclFunction, parseNamespace, parseNodePool } from "@steppe/jobspec";
export { decodeUtf8 } from "@steppe/model";
export { type JobFile, JobFileReader } from "./job-file-reader.ts";
export { createParseJob } from "./parse-job.ts";
export { readItems, readJob, syntaxOf } from "./read-files.ts";

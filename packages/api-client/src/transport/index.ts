export { DEFAULT_ADDRESS, parseAddress, requestOptions, shownAddress } from "./connect.ts";
export { ignoreApiError, ignoreStatus } from "./errors.ts";
export {
  copiedRegions,
  lastContactMs,
  missingRegions,
  nextToken,
  rawRequest,
  readLines,
  readText,
  tokenHeader,
} from "./http.ts";
export { waitingOutOverload } from "./overload.ts";
export type { Transport } from "./transport.ts";
export { fetchTransport, nodeTransport } from "./transports.ts";

export { parseAddress, shownAddress } from "./address.ts";
export { requestOptions } from "./agent.ts";
export { connectionOf } from "./connect.ts";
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
export type { Transport } from "./transport.ts";
export { fetchTransport, nodeTransport } from "./transports.ts";

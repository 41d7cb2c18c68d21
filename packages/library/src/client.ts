// `steppe/client`: the client of the HTTP API, for Node 20 and browsers.
export * from "@steppe/api-client/public";

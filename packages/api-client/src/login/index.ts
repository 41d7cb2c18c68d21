export { connectionWith, type LoginConnection, loginFor } from "./connect.ts";
export { addressesIn, type Login, loginFiles, readLogin, writeLogin } from "./saved-login.ts";
export { serversOf } from "./servers.ts";

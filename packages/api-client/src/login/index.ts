export { connectionWith, type LoginConnection, loginFor } from "./connect.ts";
export { type Login, loginFiles, readLogin, writeLogin } from "./saved-login.ts";
export { addressesOf } from "./servers.ts";

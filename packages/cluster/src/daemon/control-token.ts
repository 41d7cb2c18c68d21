// Authenticates requests to the control API, through which a local cluster is inspected and faults are injected. With
// access control, that API is as powerful as the management token, and requires it.
import type { IncomingMessage } from "node:http";
import { isConnectedTo } from "../host/socket-owner.ts";
import { isSameSecret } from "../http/control-port.ts";
import type { Served } from "./control-routes.ts";

export const TOKEN_REQUIRED = "this cluster has access control: send its management token";

/**
 * A cluster without a token admits every request. `caller`, the process whose exit ends the cluster
 * (`cluster up -end-with PID`), needs no token either, since `up` gave it the token. The same user's other processes do
 * need the token, since a browser, a port forwarder or a task may act for somebody else. For the same reason, `caller`
 * must not be a proxy.
 */
export async function isAdmitted(
  request: IncomingMessage,
  { controls, caller }: Pick<Served, "controls" | "caller">,
): Promise<boolean> {
  const { token } = controls.cluster;
  if (token === undefined || hasToken(request, token)) return true;
  return caller !== undefined && (await isConnectedTo(request.socket, caller));
}

function hasToken({ headers }: IncomingMessage, token: string): boolean {
  // Also accept the token as a proxy password, because most HTTP clients can send a proxy only Basic credentials.
  const [, basic = ""] = /^Basic (.*)/i.exec(headers["proxy-authorization"] ?? "") ?? [];
  const password = String(Buffer.from(basic, "base64")).replace(/^[^:]*:/, "");
  const given = headers["x-nomad-token"] ?? password;
  return isSameSecret(String(given), token);
}

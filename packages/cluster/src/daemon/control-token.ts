// With access control, the control API is as powerful as the management token, and requires it.
import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";

export const TOKEN_REQUIRED = "this cluster has access control: send its management token";

/** Anybody is admitted to a cluster without a token. */
export function isAdmitted({ headers }: IncomingMessage, token: string | undefined, fromQuery?: string): boolean {
  if (token === undefined) return true;
  // Most HTTP clients can give a proxy only a user and a password.
  const [, basic = ""] = /^Basic (.*)/i.exec(headers["proxy-authorization"] ?? "") ?? [];
  const password = String(Buffer.from(basic, "base64")).replace(/^[^:]*:/, "");
  const given = headers["x-nomad-token"] ?? fromQuery ?? password;
  return timingSafeEqual(digest(String(given)), digest(token));
}

function digest(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}

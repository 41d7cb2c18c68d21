// Who is at a gossip address. Join lists also name servers of other regions, which must not become routes.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { splitAddress } from "@steppe/regions";
import type { RouteCredential } from "./config-file.ts";

const TIMEOUT_MS = 2000;

export type Sighting =
  /** It claims to be of this region; NATS checks its credential. `certificate`: PEM, or empty without TLS. */
  | { readonly kind: "peer"; readonly certificate: string }
  | { readonly kind: "stranger"; readonly why: string }
  | { readonly kind: "silent"; readonly why: string };

/** Sends no credential. Never rejects. */
export async function probe(address: string, region: string, credential: RouteCredential): Promise<Sighting> {
  const target = splitAddress(address);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const secure = credential.kind === "certificate" ? connectTls({ ...target, rejectUnauthorized: false }) : undefined;
  const socket = (secure ?? connect(target)).on("error", () => undefined);
  try {
    if (secure === undefined || credential.kind !== "certificate") return await byGreeting(socket, region, signal);
    await once(secure, "secureConnect", { signal });
    const certificate = secure.getPeerX509Certificate();
    const { name } = credential;
    if (certificate === undefined || (name !== undefined && certificate.checkHost(name) === undefined)) {
      return { kind: "stranger", why: "has the certificate of another region, or another kind of credential" };
    }
    return { kind: "peer", certificate: certificate.toString() };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return {
      kind: "silent",
      why: `does not answer as this server would (${signal.aborted ? "timeout" : (code ?? message)})`,
    };
  } finally {
    socket.destroy();
  }
}

async function byGreeting(socket: Socket, region: string, signal: AbortSignal): Promise<Sighting> {
  const greeting = String(await once(socket, "data", { signal }));
  if (!greeting.startsWith("INFO ")) return { kind: "stranger", why: "is not a server's gossip port" };
  const { cluster } = JSON.parse(greeting.slice("INFO ".length).split("\r\n", 1)[0] ?? "") as { cluster?: string };
  return cluster === region ? { kind: "peer", certificate: "" } : { kind: "stranger", why: `is of region ${cluster}` };
}

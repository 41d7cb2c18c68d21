// Identifies the server at a gossip address. Join lists may name other regions' servers, to which this server's NATS
// node must open no route (cluster connection).
import { once } from "node:events";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { hashOfKey, NOT_ON_ROSTER, splitAddress } from "@steppe/rpc";
import type { RouteCredential } from "./config-file.ts";

const TIMEOUT_MS = 2000;

type Target = ReturnType<typeof splitAddress>;

export type Sighting =
  /**
   * A server that claims to be in this region; NATS verifies the claim later. `certificate` is PEM, or empty without
   * TLS.
   */
  | { readonly kind: "peer"; readonly certificate: string }
  | { readonly kind: "stranger"; readonly why: string }
  | { readonly kind: "silent"; readonly why: string };

/**
 * Finds out whether the server at `address` belongs to `region`, from its TLS certificate or its NATS greeting. Sends
 * no credential. Never rejects.
 */
export async function probe(address: string, region: string, credential: RouteCredential): Promise<Sighting> {
  const target = splitAddress(address);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return credential.kind === "certificate"
      ? await byCertificate(target, credential, signal)
      : await byGreeting(target, region, signal);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reason = signal.aborted ? "timeout" : (code ?? message);
    return { kind: "silent", why: `is unreachable, or uses another kind of credential (${reason})` };
  }
}

async function byCertificate(
  target: Target,
  { name, pinnedKeys }: RouteCredential & { kind: "certificate" },
  signal: AbortSignal,
): Promise<Sighting> {
  const socket = connectTls({ ...target, rejectUnauthorized: false }).on("error", () => undefined);
  try {
    await once(socket, "secureConnect", { signal });
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined || (name !== undefined && certificate.checkHost(name) === undefined)) {
      return {
        kind: "stranger",
        why: "presents a certificate for another region, or uses a different kind of credential",
      };
    }
    if (pinnedKeys?.().includes(hashOfKey(certificate.publicKey)) === false)
      return { kind: "stranger", why: NOT_ON_ROSTER };
    return { kind: "peer", certificate: certificate.toString() };
  } finally {
    socket.destroy();
  }
}

async function byGreeting(target: Target, region: string, signal: AbortSignal): Promise<Sighting> {
  const socket = connect(target).on("error", () => undefined);
  const greeting = String(await once(socket, "data", { signal }).finally(() => socket.destroy()));
  if (!greeting.startsWith("INFO ")) return { kind: "stranger", why: "is not a server's gossip port" };
  const { cluster } = JSON.parse(greeting.slice("INFO ".length).split("\r\n", 1)[0] ?? "") as { cluster?: string };
  return cluster === region
    ? { kind: "peer", certificate: "" }
    : { kind: "stranger", why: `belongs to region ${cluster}` };
}

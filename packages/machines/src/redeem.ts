// Redeems a join token. Its secret goes only to a server whose authority has the hash that is in the token.
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect, type DetailedPeerCertificate } from "node:tls";
import { type Clock, messageOf, SteppeError } from "@steppe/model";
import { JoinRequest, type JoinResponse } from "@steppe/proto";
import { certificateNames, connectEnrollment, ENROLLMENT_NAME, hashOfKey, hasRole, splitAddress } from "@steppe/rpc";
import type { Applicant } from "./admission.ts";
import type { HeldToken } from "./join-token.ts";

const CONNECT_TIMEOUT_MS = 5000;
const CALL_TIMEOUT_MS = 20_000;
const RETRY_MS = 500;
/** Machines are often set up together, so the first server may still be starting. */
const PATIENCE_MS = 60_000;
/** The answers that a repeat would get again. */
const FINAL = ["invalid", "permission-denied"];

export interface RedeemOptions {
  readonly token: HeldToken;
  /** PEM. Only its public half is sent. */
  readonly key: string;
  /** `localAddress` is the one from which this machine reaches the server. */
  applicant(localAddress: string): Partial<Applicant> | Promise<Partial<Applicant>>;
  /** Called when the reason to wait changes. */
  onWait(reason: string): void;
  /** How long to try again while no server answers. Default: a minute. */
  readonly patienceMs?: number | undefined;
  readonly clock: Clock;
}

export interface Redeemed extends JoinResponse {
  /** PEM. */
  readonly authority: string;
}

class OtherInstallation extends Error {}

export async function redeem(options: RedeemOptions): Promise<Redeemed> {
  const { token, clock, patienceMs = PATIENCE_MS } = options;
  const deadlineMs = clock.monotonicMs() + patienceMs;
  for (let said = ""; ; ) {
    const failures: Error[] = [];
    for (const address of token.Addresses) {
      try {
        return await redeemAt(address, options);
      } catch (error) {
        if (error instanceof SteppeError && FINAL.includes(error.code)) throw error;
        failures.push(error as Error);
      }
    }
    const reason = failures.map((error, i) => `${token.Addresses[i]}: ${messageOf(error)}`).join("; ");
    if (failures.every((it) => it instanceof OtherInstallation)) throw new SteppeError("refused", reason);
    if (clock.monotonicMs() > deadlineMs) {
      const remedy = "Repeat the command once a server runs, or name another server with -address";
      throw new SteppeError("no-quorum", `no server has taken the token (${reason}). ${remedy}`);
    }
    if (reason !== said) options.onWait(reason);
    said = reason;
    await clock.after(RETRY_MS);
  }
}

async function redeemAt(address: string, { token, key, applicant }: RedeemOptions): Promise<Redeemed> {
  const { authority, localAddress } = await fetchAuthority(address, token);
  const request = JoinRequest.create({ ...(await applicant(localAddress)), Secret: token.Secret, Role: token.role });
  const { selfSign } = await import("@steppe/runtime/certificates");
  // Every node has a certificate of this authority too.
  const client = connectEnrollment(address, { ca: authority, cert: await selfSign(key), key }, ({ subjectAltName }) =>
    hasRole(certificateNames(subjectAltName), "server") ? undefined : new Error("it is not a server"),
  );
  const call = { signal: new AbortController().signal, timeoutMs: CALL_TIMEOUT_MS };
  return { ...(await client.join(request, call).finally(() => client.close())), authority };
}

/** Takes the authority's certificate from the chain that the server presents. Sends nothing, and trusts only the hash. */
async function fetchAuthority(address: string, token: HeldToken): Promise<{ authority: string; localAddress: string }> {
  const socket = connect({ ...splitAddress(address), servername: ENROLLMENT_NAME, rejectUnauthorized: false });
  socket.on("error", () => undefined).setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error("no answer")));
  try {
    await once(socket, "secureConnect");
    const { raw } = (socket.getPeerCertificate(true) as Partial<DetailedPeerCertificate>).issuerCertificate ?? {};
    const issuer = raw && new X509Certificate(raw);
    if (!issuer || hashOfKey(issuer.publicKey) !== Buffer.from(token.AuthorityHash).toString("hex"))
      throw new OtherInstallation(
        "its certificate authority is not that of the token's installation, so the token was not sent",
      );
    return { authority: issuer.toString(), localAddress: socket.localAddress ?? "" };
  } finally {
    // Completes the handshake, or the server would log a failed one.
    socket.destroySoon();
  }
}

// Warns of certificates near their end: in health, in the log and in metrics. Nothing here stops an agent, because it
// may renew its certificate after it has started.

import { readFile } from "node:fs/promises";
import { pause } from "@steppe/concurrency";
import type { Clock, Logger } from "@steppe/model";
import type { TlsIdentity } from "@steppe/rpc";
import type { NatsTlsConfig } from "@steppe/server";
import type { Reading } from "./agent-information.ts";
import { type Chain, chainOf, type Validity } from "./certificate-chain.ts";

const DAY_MS = 86_400_000;
const NEAR_END_MAX_MS = 30 * DAY_MS;
const CHECK_MS = 5000;

/** By the metrics' label `certificate`. */
const TITLES = new Map([
  ["agent", "the agent's certificate"],
  ["ca", "the agent's CA certificate"],
  ["nats", "the certificate of nats.tls"],
  ["nats_ca", "the CA certificate of nats.tls"],
] as const);

type Kind = Parameters<typeof TITLES.get>[0];
type State = "valid" | "expiring" | "expired" | "early";

interface Finding {
  readonly kind: Kind;
  readonly state: State;
  readonly leftMs: number;
  readonly text: string;
}

interface Health {
  readonly ok: boolean;
  readonly message: string;
}

export interface ExpiryDeps {
  readonly identity?: TlsIdentity | undefined;
  /** The files with which this process connects to an outside NATS. */
  readonly nats?: NatsTlsConfig | undefined;
  /** The machine's, by which TLS judges a certificate. */
  readonly clock: Clock;
  readonly logger: Logger;
}

export class CertificateExpiry {
  readonly #deps: ExpiryDeps;
  readonly #closing = new AbortController();
  readonly #inUse = new Map<Kind, readonly Validity[]>();
  /** When each current warning was last logged. */
  #loggedMs = new Map<string, number>();
  #natsFiles = "";

  constructor(deps: ExpiryDeps) {
    this.#deps = deps;
    if (deps.identity !== undefined) this.watch(deps.identity);
    void this.#run();
  }

  watch(identity: TlsIdentity): void {
    const take = () => this.#take("agent", "ca", chainOf(`${identity.material.cert}`, `${identity.material.ca}`));
    identity.onReplace(take);
    take();
  }

  close(): void {
    this.#closing.abort();
  }

  /** A sentence for each certificate that is near its end, or is not valid now. */
  get warnings(): string[] {
    return this.#findings().flatMap(({ state, text }) => (state === "valid" ? [] : text));
  }

  /** Why new connections fail, if a certificate is not valid now. */
  get fault(): string | undefined {
    return this.#findings().find(isInvalid)?.text;
  }

  /** Adds the warnings to the health of one of the agent's roles. */
  health({ ok, message }: Health): Health {
    const texts = [...this.warnings, ...(message === "ok" ? [] : [message])];
    return { ok: ok && this.fault === undefined, message: texts.join("; ") || "ok" };
  }

  readings(): Reading[] {
    return [...Map.groupBy(this.#findings(), ({ kind }) => kind)].flatMap(([certificate, all]) => {
      const labels = { certificate };
      const leftMs = Math.min(...all.map((it) => it.leftMs));
      return [
        { name: "steppe.certificate.expiry_seconds", value: Math.floor(leftMs / 1000), labels },
        { name: "steppe.certificate.expiring", value: all.some(({ state }) => state !== "valid") ? 1 : 0, labels },
      ];
    });
  }

  #take(own: Kind, ca: Kind, { leaf, authorities }: Chain): void {
    this.#inUse.set(own, leaf === undefined ? [] : [leaf]).set(ca, authorities);
  }

  #findings(): Finding[] {
    const nowMs = this.#deps.clock.wallNs() / 1e6;
    return [...this.#inUse].flatMap(([kind, all]) => all.map((it) => judge(kind, it, nowMs)));
  }

  async #run(): Promise<void> {
    do {
      await this.#readNatsFiles();
      this.#log();
    } while (await pause(this.#deps.clock, CHECK_MS, this.#closing.signal));
  }

  /** The NATS client reads these files for each connection, so they change without a reload. */
  async #readNatsFiles(): Promise<void> {
    const { certFile, caFile } = this.#deps.nats ?? {};
    const read = async (file: string | undefined) => (file === undefined ? "" : await readFile(file, "utf8"));
    // The NATS client reports a file that cannot be read.
    const files = await Promise.all([read(certFile), read(caFile)]).catch(() => undefined);
    if (files === undefined || files.join("") === this.#natsFiles) return;
    this.#natsFiles = files.join("");
    this.#take("nats", "nats_ca", chainOf(...files));
  }

  #log(): void {
    const { clock, logger } = this.#deps;
    const nowMs = clock.monotonicMs();
    const loggedMs = new Map<string, number>();
    for (const finding of this.#findings().filter(({ state }) => state !== "valid")) {
      const lastMs = this.#loggedMs.get(finding.text) ?? Number.NEGATIVE_INFINITY;
      const isDue = nowMs - lastMs >= DAY_MS;
      if (isDue) logger[isInvalid(finding) ? "error" : "warn"]({ certificate: finding.kind }, finding.text);
      loggedMs.set(finding.text, isDue ? nowMs : lastMs);
    }
    this.#loggedMs = loggedMs;
  }
}

function isInvalid({ state }: Finding): boolean {
  return state === "expired" || state === "early";
}

function judge(kind: Kind, { fromMs, toMs }: Validity, nowMs: number): Finding {
  const leftMs = toMs - nowMs;
  const found = (state: State, verb: string, atMs: number): Finding => {
    const time = new Date(atMs).toISOString().replace(".000", "");
    return { kind, state, leftMs, text: `${TITLES.get(kind)} ${verb} ${time}` };
  };
  if (leftMs <= 0) return found("expired", "expired at", toMs);
  if (nowMs < fromMs) return found("early", "is not valid before", fromMs);
  return found(leftMs < Math.min((toMs - fromMs) / 10, NEAR_END_MAX_MS) ? "expiring" : "valid", "expires at", toMs);
}

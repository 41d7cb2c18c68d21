// Obtains a task's Vault token before the task starts, keeps renewing it, and replaces it when it cannot be renewed.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { backoffMs, retry } from "@steppe/concurrency";
import type { Clock, Logger, Random } from "@steppe/model";
import type { Vault } from "@steppe/proto";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import type { TaskContext } from "../drivers/driver.ts";
import { pinInside, readInside, writeInside } from "../inside-dir.ts";
import { ApiError } from "../json-api.ts";
import { readIfThere } from "../read-if-there.ts";
import * as taskEvents from "../task/events.ts";
import { type Additions, PrestartError, type PrestartRequest, type PrestartStep } from "../task/prestart.ts";
import type { VaultAccess, VaultApi, VaultToken } from "./vault-api.ts";

export interface VaultStepDeps {
  readonly api: VaultApi;
  readonly vault: Vault;
  /** Returns the signed workload identity to log in with. Undefined if the task has no Vault identity. */
  readonly identity: (() => Promise<string>) | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY = { baseMs: 5_000, maxMs: 180_000 };
/** The lease to assume for a token restored after an agent restart, whose remaining TTL is unknown. */
const RECOVERED_LEASE_MS = 30_000;
const REPLACE_WITHIN_MS = 60_000;
const KEPT_BYTES_MAX = 64 * 1024;

export class VaultStep implements PrestartStep, VaultAccess {
  readonly name = "vault";
  readonly #deps: VaultStepDeps;
  readonly #closing = new AbortController();
  readonly #listeners: (() => Promise<void>)[] = [];
  #current: VaultToken | undefined;
  #request: PrestartRequest | undefined;

  constructor(deps: VaultStepDeps) {
    this.#deps = deps;
  }

  get api(): VaultApi {
    return this.#deps.api;
  }

  readonly token = (): string => this.#current?.token ?? "";

  onNewToken(listener: () => Promise<void>): void {
    this.#listeners.push(listener);
  }

  async run(request: PrestartRequest): Promise<Additions> {
    const { vault } = this.#deps;
    this.#request = request;
    if (this.#current === undefined) {
      this.#current = (request.recovered ? recoveredToken(request.context) : undefined) ?? (await this.#first());
      if (!vault.AllowTokenExpiration) void this.#keepRenewing();
    }
    if (vault.Env === false) return {};
    const { namespace } = this.api.config;
    return { env: { VAULT_TOKEN: this.token(), ...(namespace !== "" && { VAULT_NAMESPACE: namespace }) } };
  }

  close(): void {
    this.#closing.abort();
  }

  /** Obtains the first token. Throws `PrestartError`, marked as recoverable if the failure is transient. */
  async #first(): Promise<VaultToken> {
    try {
      return await this.#derive();
    } catch (error) {
      throw new PrestartError(taskEvents.stepFailed("vault", error), isTransient(error), { cause: error });
    }
  }

  /** Obtains a new token and writes it to the task's directory. */
  async #derive(): Promise<VaultToken> {
    const { vault, identity } = this.#deps;
    const { context } = this.#request as PrestartRequest;
    const role = vault.Role || this.api.config.role;
    const made =
      identity === undefined ? await this.#child(context, role) : await this.api.login(await identity(), role);
    using taskDir = pinInside(context.taskDir, context.taskDir);
    using _private = taskDir.ensure("private", 0o700);
    writeInside(context.taskDir, keptIn(context), JSON.stringify(made), { mode: 0o600 });
    rmSync(formerlyKeptIn(context), { force: true });
    if (!vault.DisableFile)
      writeInside(context.taskDir, join(context.taskDir, "secrets/vault_token"), made.token, { mode: 0o644 });
    return made;
  }

  #child({ allocId, taskName }: TaskContext, role: string): Promise<VaultToken> {
    const { Policies } = this.#deps.vault;
    if (this.api.config.token === "") {
      throw new Error(
        "the task has no workload identity for Vault: set vault.default_identity on the servers, or vault.token on the node agent",
      );
    }
    // Without policies or a role, the child token would inherit all policies of the agent's token.
    if (Policies.length === 0 && role === "") throw new Error("the task's vault block must set policies or role");
    return this.api.childToken(`${allocId}-${taskName}`, Policies, role);
  }

  async #keepRenewing(): Promise<void> {
    const { clock, logger } = this.#deps;
    const { signal } = this.#closing;
    try {
      for (let longestMs = 0; this.#current?.renewable === true && this.#current.leaseMs > 0; ) {
        longestMs = Math.max(longestMs, this.#current.leaseMs);
        await clock.after(this.#current.leaseMs / 2, signal);
        const renewed = await this.#patiently(() => this.api.renew(this.token())).catch(() => undefined);
        signal.throwIfAborted();
        // Renewals get shorter near the maximum TTL. Replace the token before Vault revokes it and its secrets.
        if (renewed !== undefined && renewed.leaseMs >= Math.min(longestMs / 2, REPLACE_WITHIN_MS))
          this.#current = renewed;
        else await this.#replace();
      }
    } catch (error) {
      if (signal.aborted) return;
      logger.warn({ err: error }, "failed to renew or replace a task's Vault token");
      this.#request?.task.fail(taskEvents.killedBecause(`Vault: ${(error as Error).message}`));
    }
  }

  /** Retries transient failures with backoff, and throws any other error. */
  async #patiently(call: () => Promise<VaultToken>): Promise<VaultToken> {
    const { clock, random } = this.#deps;
    const token = await retry(clock, this.#closing.signal, call, (error, failures) => {
      if (!isTransient(error)) throw error;
      return backoffMs(RETRY, failures, random);
    });
    if (token === undefined) throw this.#closing.signal.reason;
    return token;
  }

  async #replace(): Promise<void> {
    const { ChangeMode, ChangeSignal } = this.#deps.vault;
    this.#current = await this.#patiently(() => this.#derive());
    await Promise.all(this.#listeners.map((listener) => listener()));
    const task = this.#request?.task;
    if (task?.isRunning !== true) return;
    const reason = "Vault: new Vault token acquired";
    if (ChangeMode === "signal") await task.signal(ChangeSignal || "SIGHUP", reason);
    else if (ChangeMode !== "noop") await task.restart(reason);
  }
}

/** The agent's copy of the token. A task may plant a symlink here, so use only `readInside` and `writeInside`. */
const keptIn = ({ taskDir }: TaskContext): string => join(taskDir, "private", "vault_token.json");
/** Where earlier releases stored the token. */
const formerlyKeptIn = ({ supervisorDir, taskName }: TaskContext): string =>
  join(supervisorDir, `${taskName}.vault-token`);

function recoveredToken(context: TaskContext): VaultToken | undefined {
  const text =
    unlessMissing(() => readInside(context.taskDir, keptIn(context), KEPT_BYTES_MAX).toString()) ??
    readIfThere(formerlyKeptIn(context));
  if (text === undefined) return undefined;
  const kept = JSON.parse(text) as VaultToken;
  return { ...kept, leaseMs: Math.min(kept.leaseMs, RECOVERED_LEASE_MS) };
}

/** Whether the error is transient: Vault is unreachable, sealed, failing or rate-limiting. */
function isTransient(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 0 || error.status >= 500 || error.status === 429);
}

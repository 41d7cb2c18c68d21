// Fetches a task's workload identities before each start, and renews them at half of their TTL.
import { backoffMs, pause, retry } from "@steppe/concurrency";
import type { Clock, Logger, Random } from "@steppe/model";
import type { NodeSignIdentityResponse, Task, WorkloadIdentity } from "@steppe/proto";
import type { TaskContext } from "../../drivers/driver.ts";
import { type FileRights, writeInside } from "../../inside-dir.ts";
import { taskPath } from "../../task-path.ts";
import { UnknownUser, userNamed } from "../../users.ts";
import * as taskEvents from "../events.ts";
import type { Additions, PrestartRequest, PrestartStep } from "../prestart.ts";

export type SignIdentity = (
  allocId: string,
  task: string,
  identity: string,
  signal: AbortSignal,
) => Promise<NodeSignIdentityResponse>;

export interface IdentityStepDeps {
  readonly identities: readonly WorkloadIdentity[];
  readonly driver: string;
  sign(identity: string, signal: AbortSignal): Promise<NodeSignIdentityResponse>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const DEFAULT = "default";
const RETRY = { baseMs: 250, maxMs: 30_000 };

/** The identities that are exposed to the task, in its environment or in a file. */
export function shownIdentities({ Identity, Identities }: Task): WorkloadIdentity[] {
  return [...(Identity === undefined ? [] : [Identity]), ...Identities].filter(({ Env, File }) => Env || File);
}

export function identityStep(deps: IdentityStepDeps): PrestartStep {
  return new IdentityStep(deps);
}

class IdentityStep implements PrestartStep {
  readonly name = "identity";
  readonly #deps: IdentityStepDeps;
  readonly #closing = new AbortController();
  /** Aborted at the task's next start, which fetches new identities. */
  #renewals = new AbortController();

  constructor(deps: IdentityStepDeps) {
    this.#deps = deps;
  }

  async run(request: PrestartRequest): Promise<Additions> {
    this.#renewals.abort();
    this.#renewals = new AbortController();
    const signal = AbortSignal.any([request.signal, this.#closing.signal]);
    const given = this.#deps.identities.map(async (identity) => {
      const signed = await this.#signed(identity, request, signal);
      if (signed === undefined) return [];
      write(identity, signed.JWT, request.context, this.#deps.driver);
      if (signed.TTL > 0) void this.#renew(identity, signed.TTL, request);
      return identity.Env ? [[variableOf(identity), signed.JWT] as const] : [];
    });
    return { env: Object.fromEntries((await Promise.all(given)).flat()) };
  }

  close(): void {
    this.#closing.abort();
  }

  /** Retries until a server signs the identity. Resolves with undefined if the signal aborts first. */
  #signed(
    { Name }: WorkloadIdentity,
    { note }: Pick<PrestartRequest, "note">,
    signal: AbortSignal,
  ): Promise<NodeSignIdentityResponse | undefined> {
    const { sign, clock, random, logger } = this.#deps;
    const attempt = () => sign(Name, signal);
    return retry(clock, signal, attempt, (error, failures) => {
      logger.warn({ err: error, identity: Name }, "failed to get a signed workload identity; retrying");
      if (failures === 1) note(taskEvents.hookMessage(`Waiting for identity ${Name}: ${(error as Error).message}`));
      return backoffMs(RETRY, failures, random);
    });
  }

  async #renew(identity: WorkloadIdentity, ttlNs: number, request: PrestartRequest): Promise<void> {
    const signal = AbortSignal.any([this.#renewals.signal, this.#closing.signal]);
    const { clock, logger } = this.#deps;
    for (let ttl = ttlNs; ttl > 0; ) {
      await pause(clock, ttl / 2e6, signal);
      const signed = await this.#signed(identity, { note: () => undefined }, signal);
      if (signed === undefined) return;
      ttl = signed.TTL;
      try {
        write(identity, signed.JWT, request.context, this.#deps.driver);
        await applyChangeMode(identity, request);
      } catch (error) {
        logger.warn(
          { err: error, identity: identity.Name },
          "failed to deliver the renewed workload identity to the task",
        );
      }
    }
  }
}

function variableOf({ Name }: WorkloadIdentity): string {
  return Name === DEFAULT ? "NOMAD_TOKEN" : `NOMAD_TOKEN_${Name}`;
}

function write({ Name, File, Filepath }: WorkloadIdentity, token: string, context: TaskContext, driver: string): void {
  if (!File) return;
  const standard = Name === DEFAULT ? "nomad_token" : `nomad_${Name}.jwt`;
  const { root, path } = taskPath(Filepath || `secrets/${standard}`, context);
  writeInside(root, path, token, rightsFor(context.user, driver));
}

/** Only the task's user may read a token. As in Nomad, it is world-readable if the host does not know that user. */
function rightsFor(user: string, driver: string): FileRights {
  if (user === "") return { mode: driver === "raw_exec" ? 0o600 : 0o644 };
  try {
    return { mode: 0o600, ...userNamed(user) };
  } catch (error) {
    if (!(error instanceof UnknownUser)) throw error;
    return { mode: 0o644 };
  }
}

/** Applies the identity's `change_mode`. By default nothing happens, and the task must re-read the file itself. */
async function applyChangeMode(
  { Name, ChangeMode, ChangeSignal }: WorkloadIdentity,
  { task }: PrestartRequest,
): Promise<void> {
  if (!task.isRunning) return;
  if (ChangeMode === "restart") await task.restart(`Identity[${Name}]: new token acquired`);
  if (ChangeMode === "signal") await task.signal(ChangeSignal, `Identity[${Name}]: new Identity token acquired`);
}

/**
 * Checks blocking queries for jobs on the server that handles them. A query must return as soon as its server has
 * applied and persisted a change of the job after the client's index. The check finds changes in the state itself, and
 * does not trust the changes that `apply` reports.
 */
import type { JobGetRequest, JobGetResponse } from "@steppe/proto";
import { jobKey, type StateView } from "@steppe/state";
import type { Kernel } from "../kernel/kernel.ts";
import type { Life } from "../kernel/life.ts";

/** The hooks that `GrpcNet` calls on the server's side of each unary call. */
export interface CallWatch {
  arrived(server: Life, path: string, request: object): object;
  answered(call: object, answer: object | undefined): void;
}

interface Waiting {
  readonly server: Life;
  readonly key: string;
  readonly minIndex: number;
  /** The job change that should wake the query. Set once the server has applied and persisted that change. */
  due: { readonly index: number; readonly atMs: number } | undefined;
}

const PATH = "/steppe.v1.Jobs/Get";
/** How late a query may wake. Allows for a slow process and a slow clock. */
const PROMPT_MS = 100;

export class BlockingJudge implements CallWatch {
  readonly #kernel: Kernel;
  readonly #fail: (text: string) => void;
  readonly #views: WeakMap<Life, StateView> = new WeakMap();
  readonly #open: Set<Waiting> = new Set();
  /** The number of responses checked. */
  judged = 0;

  constructor(kernel: Kernel, fail: (text: string) => void) {
    this.#kernel = kernel;
    this.#fail = fail;
  }

  /** Called when the server's replica has applied and persisted an entry. */
  kept(server: Life, view: StateView): void {
    this.#views.set(server, view);
    for (const waiting of this.#open) if (waiting.server === server) this.#look(waiting, view);
  }

  arrived(server: Life, path: string, request: object): object {
    const { Query, JobID } = request as JobGetRequest;
    const isBlocking = path === PATH && Query !== undefined && Query.MinQueryIndex > 0 && Query.AllowStale;
    // A query for another region is forwarded, and is checked on the server where it waits.
    if (!isBlocking || !(Query.Region === "" || server.name.startsWith(`${Query.Region}-`))) return {};
    // Skip a query whose token the server does not know yet: it first catches up with the log, which can take long.
    const view = this.#views.get(server);
    if (!view?.acl.tokenOfSecret.has(Query.AuthToken)) return {};
    const key = jobKey(Query.Namespace || "default", JobID);
    const waiting: Waiting = { server, key, minIndex: Query.MinQueryIndex, due: undefined };
    this.#open.add(waiting);
    this.#look(waiting, view);
    return waiting;
  }

  answered(call: object, answer: object | undefined): void {
    const waiting = call as Waiting;
    if (!this.#open.delete(waiting) || answer === undefined) return;
    this.judged += 1;
    this.#judge(waiting);
    const { Job, Meta } = answer as JobGetResponse;
    if (Job !== undefined && (Meta?.Index ?? 0) < Job.ModifyIndex) {
      this.#fail(`${waiting.server.name} told index ${Meta?.Index} with ${waiting.key} of index ${Job.ModifyIndex}`);
    }
  }

  /** Checks the queries that are still waiting at the end of a run. */
  judgeOpen(): void {
    for (const waiting of this.#open) this.#judge(waiting);
  }

  #look(waiting: Waiting, view: StateView): void {
    const index = view.jobs.byKey.get(waiting.key)?.job.ModifyIndex ?? 0;
    if (waiting.due === undefined && index > waiting.minIndex) waiting.due = { index, atMs: this.#kernel.nowMs };
  }

  #judge({ server, key, minIndex, due }: Waiting): void {
    if (due === undefined || !server.isAlive) return;
    // A paused or slowed server cannot respond promptly, so the delay counts from the end of that fault.
    const lateMs = this.#kernel.nowMs - Math.max(due.atMs, Math.min(server.lateUntilMs, this.#kernel.nowMs));
    if (lateMs <= PROMPT_MS) return;
    const wait = `a query for ${key} after index ${minIndex}`;
    this.#fail(`${server.name} held ${wait} for ${lateMs.toFixed(0)} ms after it had kept change ${due.index}`);
  }
}

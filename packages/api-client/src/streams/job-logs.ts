// The logs of a whole job. It watches the job for its regions, each region for allocations, and reads each log that begins.
import type { AllocListStub, Job, JobRegions } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { ApiError } from "../transport/errors.ts";
import type { Settings } from "../transport/options.ts";
import { sleep } from "../transport/sleep.ts";
import { FileCursor } from "./file-cursor.ts";
import { type Line, splitLines } from "./lines.ts";
import { Merge } from "./merge.ts";
import { readOn } from "./read-file.ts";
import { mayPass, pauseMs } from "./retry.ts";
import { streamClient } from "./settings.ts";
import { Turns } from "./turns.ts";

export interface JobLogOptions extends Settings {
  /** Go on with new lines, allocations and regions until the loop is left. Waits for a job that does not exist yet. */
  readonly follow?: boolean | undefined;
  /** Only the last lines of each log that exists already. Later logs are read from their first line. */
  readonly tail?: number | undefined;
  readonly group?: string | undefined;
  readonly task?: string | undefined;
  /** Default: both. */
  readonly type?: "stdout" | "stderr" | undefined;
  /** Default: all regions of the job. */
  readonly regions?: readonly string[] | undefined;
  /** How many connections the logs may use. If there are more logs, some are read twice a second. Default: 40. */
  readonly connections?: number | undefined;
  /** Also yield a line that has no newline yet, with `isPartial`, each time that it grows, up to 1 MiB. */
  readonly partial?: boolean | undefined;
  /** Called for each log, once the lines that were already there have been yielded. */
  readonly onCaughtUp?: ((log: Pick<JobLogLine, "allocation" | "task" | "type">) => void) | undefined;
}

export interface JobLogLine extends Line {
  readonly region: string;
  /** The allocation's ID. Empty, like `group` and `task`, in an error about a whole region. */
  readonly allocation: string;
  /** The version of the job that the allocation runs. */
  readonly version: number;
  readonly group: string;
  readonly task: string;
  /** With `error`, `text` says what cannot be read. The other logs go on, and so does this one when it can. */
  readonly type: "stdout" | "stderr" | "error";
}

type Origin = Omit<JobLogLine, "type" | keyof Line>;

/** A task that has started, as its region last described it. */
interface Task {
  origin: Origin;
  /** Changes with each restart. */
  startedAt: number;
  isDead: boolean;
  /** It cannot be started again. */
  isOver: boolean;
  /** Called when the region describes it again. */
  readonly waiting: (() => void)[];
}

const CONNECTIONS = 40;
/** A shorter failure, such as a broken connection, loses nothing and is not worth a line. */
const REPORT_AFTER_MS = 2_000;
const NOWHERE: Origin = { region: "", allocation: "", version: 0, group: "", task: "" };

const isLasting = (error: unknown, since: number): boolean =>
  !mayPass(error) || performance.now() - since > REPORT_AFTER_MS;
const isNotFound = (error: unknown): boolean => error instanceof ApiError && error.code === "not-found";

/** Yields the lines of all tasks of a job, each once. Those of one log are in order; there is no order between logs. */
export async function* jobLogs(
  api: ApiClient,
  id: string,
  options: JobLogOptions = {},
): AsyncGenerator<JobLogLine, void> {
  const { follow, tail, group, task, type, regions, connections, partial, onCaughtUp, ...settings } = options;
  const client = streamClient(api, settings);
  yield* new JobLogs(client, id, options).lines.items(client.connection.signal);
}

class JobLogs {
  readonly lines = new Merge<JobLogLine>();
  readonly #api: ApiClient;
  readonly #id: string;
  readonly #options: JobLogOptions;
  readonly #turns: Turns;
  readonly #regions = new Set<string>();
  readonly #startedAt = Date.now();

  constructor(api: ApiClient, id: string, options: JobLogOptions) {
    // It retries by itself, so that it can report a failure, and give the connection to another log meanwhile.
    this.#api = api.with({ signal: this.lines.signal, retryForMs: 0 });
    this.#id = id;
    this.#options = options;
    this.#turns = new Turns(options.connections ?? CONNECTIONS);
    if (options.regions === undefined) this.lines.run(() => this.#findRegions());
    else this.#add(options.regions);
  }

  async #findRegions(): Promise<void> {
    const [api, id] = [this.#api, this.#id];
    if (api.connection.region === "*") return this.#add(await api.regions.list({ region: "" }));
    const addHere = ({ Region, Multiregion }: Job) =>
      this.#add([Region, ...(Multiregion?.Regions ?? []).map((it) => it.Name)]);
    // Steppe knows a multiregion job also where it does not run, and while the client's region is lost.
    const addElsewhere = ({ Regions }: JobRegions) => this.#add((Regions ?? []).map((it) => it.Region));
    await api.jobs.get(id).then(addHere, (error) =>
      api.jobs.regions(id, { region: "" }).then(addElsewhere, () => {
        if (!(this.#options.follow && isNotFound(error))) throw error;
      }),
    );
    if (!this.#options.follow) return;
    // Once a region is known, its own watch reports what is wrong.
    const onError = (error: unknown) =>
      this.#regions.size === 0 && !isNotFound(error) && this.#report(NOWHERE, "cannot read the job", error);
    await Promise.all([
      this.#watch(() => api.jobs.get.watch(id), addHere, onError),
      this.#watch(() => api.jobs.regions.watch(id, { region: "" }), addElsewhere),
    ]);
  }

  #add(regions: readonly string[]): void {
    for (const region of regions) {
      if (!this.#regions.has(region)) this.lines.run(() => this.#readRegion(region));
      this.#regions.add(region);
    }
  }

  /** Goes on after errors, and passes on the first of each series. Without `follow`, it takes only one value. */
  async #watch<T>(open: () => AsyncIterable<T>, take: (value: T) => void, onError?: (error: unknown) => unknown) {
    const { follow } = this.#options;
    let failingSince: number | undefined;
    let isReported = false;
    for (;;) {
      try {
        for await (const value of open()) {
          take(value);
          if (!follow) return;
          [failingSince, isReported] = [undefined, false];
        }
      } catch (error) {
        this.lines.signal.throwIfAborted();
        failingSince ??= performance.now();
        if (!isReported && isLasting(error, failingSince)) {
          isReported = true;
          await onError?.(error);
          if (!follow) return;
        }
        await sleep(pauseMs(failingSince), this.lines.signal);
      }
    }
  }

  #readRegion(region: string): Promise<void> {
    const api = this.#api.with({ region });
    const tasks = new Map<string, Task>();
    let isFirst = true;
    const take = (allocations: readonly AllocListStub[]): void => {
      const unlisted = new Set(tasks.keys());
      for (const described of allocations.flatMap((it) => this.#tasksOf(region, it))) {
        const key = `${described.origin.allocation}/${described.origin.task}`;
        const task = tasks.get(key) ?? { ...described, waiting: [] };
        ({ origin: task.origin, startedAt: task.startedAt, isDead: task.isDead, isOver: task.isOver } = described);
        // The time alone would not do, because the node's clock may differ from this one.
        const tail = isFirst && task.startedAt < this.#startedAt ? this.#options.tail : undefined;
        if (!unlisted.delete(key)) this.#readTask(api, task, tail);
        tasks.set(key, task);
      }
      for (const [key, task] of tasks) {
        if (unlisted.has(key) && tasks.delete(key)) [task.isDead, task.isOver] = [true, true];
        for (const wake of task.waiting.splice(0)) wake();
      }
      isFirst = false;
    };
    const onError = (error: unknown) => this.#report({ ...NOWHERE, region }, "cannot list the allocations", error);
    return this.#watch(() => api.jobs.allocations.watch(this.#id), take, onError);
  }

  /** The selected tasks that have started, and so have logs. */
  #tasksOf(region: string, { ID, JobVersion, TaskGroup, TaskStates, ClientStatus }: AllocListStub) {
    const { group = TaskGroup, task: only } = this.#options;
    const isOver = ["complete", "failed", "lost"].includes(ClientStatus);
    return Object.entries(TaskStates ?? {})
      .map(([task, { State, StartedAt }]) => ({
        origin: { region, allocation: ID, version: JobVersion, group: TaskGroup, task },
        startedAt: Date.parse(StartedAt),
        isDead: State === "dead" || isOver,
        isOver,
      }))
      .filter(({ origin, startedAt }) => group === TaskGroup && origin.task === (only ?? origin.task) && startedAt > 0);
  }

  #readTask(api: ApiClient, task: Task, tail: number | undefined): void {
    if (tail === 0 && task.isOver) return;
    for (const type of this.#options.type ? [this.#options.type] : (["stdout", "stderr"] as const)) {
      this.lines.run(async () => {
        for await (const lines of this.#linesOf(api, task, type, tail)) {
          await this.lines.emit(lines.map((line) => ({ ...task.origin, type, ...line })));
        }
      });
    }
  }

  async *#linesOf(api: ApiClient, task: Task, type: "stdout" | "stderr", tail: number | undefined) {
    const { follow = false, partial, onCaughtUp: tell } = this.#options;
    let onCaughtUp = tell && (() => tell({ ...task.origin, type }));
    const { signal } = this.lines;
    const report = (error: unknown) => this.#report(task.origin, `cannot read ${type}`, error);
    const cursor = new FileCursor(
      api,
      { allocation: task.origin.allocation, task: task.origin.task, type },
      { tail },
      report,
    );
    let reportedSince: number | undefined;
    const onFailure = async (error: unknown, since: number): Promise<void> => {
      if (!isLasting(error, since)) return;
      if (!follow || task.isOver) throw error;
      if (reportedSince !== since) await report(error);
      reportedSince = since;
    };
    try {
      for (let readFor: number | undefined; readFor !== task.startedAt; ) {
        readFor = task.startedAt;
        const reading = { follow, turns: this.#turns, signal, hasEnded: () => task.isDead, onFailure, onCaughtUp };
        // The task's end also ends its last line.
        yield* splitLines(readOn(cursor, reading), partial);
        onCaughtUp = undefined;
        // A task that has ended can be restarted while other tasks keep its allocation alive.
        while (follow && !task.isOver && readFor === task.startedAt)
          await new Promise<void>((it) => task.waiting.push(it));
      }
    } catch (error) {
      signal.throwIfAborted();
      const isCollected = isNotFound(error) && (error as Error).message.startsWith("Unknown allocation");
      await report(isCollected ? new Error("the node has garbage collected the allocation") : error);
    }
  }

  #report(origin: Origin, what: string, error: unknown): Promise<void> {
    const text = `${what}: ${(error as Error).message}`;
    return this.lines.emit([{ ...origin, type: "error", text, bytes: new TextEncoder().encode(text) }]);
  }
}

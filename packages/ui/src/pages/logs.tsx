// Output of tasks: followed, searched, downloaded, of several allocations together.
import { useSignal } from "@preact/signals";
import { type Allocation, jobLogs, readBytes, splitLines } from "@steppe/api-client";
import { useEffect } from "preact/hooks";
import { address, choose, type JobName, to } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { isOld, readBody } from "../api/read.ts";
import { api } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { listed } from "../listed.ts";
import { nameOf, type Output, type Source } from "../log-lines.ts";
import { Action } from "../parts/action.tsx";
import { LogView, logFilter } from "../parts/log-view.tsx";
import { Failure, Problem, reasonOf } from "../parts/problem.tsx";
import { blobOf, save } from "../save.ts";
import { COLLECTED, hasEnded, isCollected } from "./allocation/ended.ts";
import { type Log, type Reading, useLog } from "./allocation/use-log.ts";

/** Browsers have six connections to a host: one is for events, one for the job's allocations, one for all else. */
const CONNECTIONS = 3;
/** Lines of each log that were written before. */
const TAIL = { task: 1000, job: 100 };
const COLOURS = 4;
const AWAY = "Logs come only from their region. They go on when it can be reached.";

type LogType = "stdout" | "stderr";

interface TaskLogsProps {
  readonly region: string;
  readonly allocation: Allocation;
  readonly task: string;
}

export function TaskLogs({ region, allocation, task }: TaskLogsProps) {
  const source = { allocation: allocation.ID, task };
  const state = new Map(Object.entries(allocation.TaskStates ?? {})).get(task);
  const { Job, TaskGroup } = allocation;
  const tasks = Job?.TaskGroups?.find(({ Name }) => Name === TaskGroup)?.Tasks;
  if (state === undefined && !tasks?.some(({ Name }) => Name === task))
    return <p class="problem">This allocation has no task "{task}".</p>;
  const sources = startedTasks(allocation).filter((it) => it.task === task);
  const isOver = hasEnded(allocation) || state?.State === "dead";
  if (sources.length === 0) return <p class="notice">The task {isOver ? "never started" : "has not started yet"}.</p>;
  async function* read(type: LogType, reading: Reading): AsyncGenerator<Output> {
    const lost: Output[] = [];
    const bytes = readBytes(
      api,
      { ...source, type },
      {
        ...reading,
        region,
        follow: true,
        onCaughtUp: () => reading.onCaughtUp(source),
        onLost: ({ message }) => lost.push({ ...source, type: "error", text: message }),
      },
    );
    try {
      for await (const lines of splitLines(bytes, true))
        yield* [...lost.splice(0), ...lines.map((line) => ({ ...source, type, ...line }))];
    } catch (error) {
      throw isCollected(allocation, error as Error) ? new Error(COLLECTED) : error;
    }
  }
  return <Logs key={`${region} ${allocation.ID} ${task}`} region={region} sources={sources} read={read} />;
}

export function JobLogs({ name }: { readonly name: JobName }) {
  const { region, namespace, id } = name;
  const key = `${region} ${namespace} ${id}`;
  const loaded = useLoaded(
    `logs ${key}`,
    (signal) =>
      Promise.all([
        readBody("GET /v1/job/{id}", { ...name, signal }),
        readBody("GET /v1/job/{id}/allocations", { ...name, signal }),
      ]),
    { region, topics: [eventTopic("Job", id), eventTopic("Allocation", id)] },
  );
  if (loaded.value === undefined) return <Problem of={loaded} what="the logs" />;
  const [job, allocations] = loaded.value;
  if ((job.Periodic || (job.ParameterizedJob && !job.Dispatched)) && allocations.length === 0)
    return <p class="notice">This job runs no tasks itself. Each job that it launches has its own logs.</p>;
  const sources = allocations.toSorted((a, b) => a.CreateIndex - b.CreateIndex).flatMap(startedTasks);
  const options = { namespace, regions: [region], follow: true, partial: true, connections: CONNECTIONS };
  const isOver = job.Status === "dead" && allocations.every(hasEnded);
  return (
    <Logs
      key={key}
      region={region}
      sources={sources}
      read={(type, reading, task) => jobLogs(api, id, { ...options, ...reading, type, task })}
      jobEnding={isOver ? `The job ${job.Stop ? "is stopped" : "has ended"}.` : undefined}
      hasSeveral
    />
  );
}

interface StartedTask extends Source {
  readonly startedAt: number;
  /** Why no more output can come. */
  readonly ending: string | undefined;
}

function startedTasks(allocation: Pick<Allocation, "ID" | "ClientStatus" | "TaskStates">): StartedTask[] {
  const { ID, ClientStatus, TaskStates } = allocation;
  return Object.entries(TaskStates ?? {})
    .map(([task, { State, Failed, StartedAt }]) => {
      const how = Failed ? "has failed" : ClientStatus === "lost" ? "was lost with its node" : "has ended";
      const ending = State === "dead" || hasEnded(allocation) ? `The task ${how}.` : undefined;
      return { allocation: ID, task, startedAt: Date.parse(StartedAt), ending };
    })
    .filter(({ startedAt }) => startedAt > 0);
}

interface LogsProps {
  readonly region: string;
  readonly sources: readonly StartedTask[];
  readonly hasSeveral?: boolean;
  /** Why no more tasks can come. */
  readonly jobEnding?: string | undefined;
  /** With `task`, the other tasks' logs are not wanted. */
  read(type: LogType, reading: Reading, task: string | undefined): AsyncIterable<Output>;
}

function Logs({ region, sources, hasSeveral, jobEnding, read }: LogsProps) {
  const { query } = address.value;
  const type = query.get("type") === "stderr" ? "stderr" : "stdout";
  const only = query.get("of") ?? "";
  const filter = logFilter();
  const isShown = (it: Source) => only === "" || nameOf(it) === only;
  const retries = useSignal(0);
  const isFollowing = useSignal(true);
  const log = useLog({
    key: `${type} ${only} ${retries.value}`,
    filter,
    tail: hasSeveral ? TAIL.job : TAIL.task,
    isFollowing: isFollowing.value,
    isShown,
    read: (reading) => read(type, reading, sources.find((it) => nameOf(it) === only)?.task),
  });
  // A task that has ended can be restarted while other tasks keep its allocation alive.
  useEffect(() => {
    if (log.hasEnded) retries.value++;
  }, [sources[0]?.startedAt]);
  const names = sources.map(nameOf);
  const shown = sources.filter(isShown);
  const ending = hasSeveral && only === "" ? jobEnding : shown[0]?.ending;
  const isLoading = !log.failure && shown.some((it) => !log.settled.has(nameOf(it)));
  const sourceOf = (line: Output) => (
    <>
      {hasSeveral && line.task !== "" && (
        <a
          class={`source s${names.indexOf(nameOf(line)) % COLOURS}`}
          href={to(["allocations", line.allocation], { region })}
          tabIndex={-1}
        >
          {nameOf(line)}
        </a>
      )}
      {line.type === "error" && <strong>steppe: </strong>}
    </>
  );
  return (
    <LogView
      lines={log.lines}
      isFollowing={isFollowing}
      hasEnded={ending !== undefined || log.hasEnded || log.failure !== undefined}
      isComplete={!isLoading && !log.failure}
      sourceOf={sourceOf}
      choices={
        <>
          {hasSeveral && (
            <select
              aria-label="Task"
              value={only}
              onChange={({ currentTarget }) => choose({ of: currentTarget.value })}
            >
              <option value="">All tasks</option>
              {[...new Set([...names, only])].map((name) => name && <option key={name}>{name}</option>)}
            </select>
          )}
          <select
            aria-label="Stream"
            value={type}
            onChange={({ currentTarget }) => choose({ type: currentTarget.value })}
          >
            <option>stdout</option>
            <option>stderr</option>
          </select>
        </>
      }
      actions={<Action run={() => download(region, shown, type)}>Download</Action>}
      notice={
        <>
          <p class="faint" role="status">
            {sources.length === 0 && `No task has started in ${region}. `}
            {ending} {!log.failure && (isOld(region) ? AWAY : extentText(log, filter, isLoading))}
          </p>
          {log.failure && (
            <p class="problem" role="alert">
              <Failure error={log.failure} />{" "}
              <button type="button" onClick={() => retries.value++}>
                Retry
              </button>
            </p>
          )}
        </>
      }
    />
  );
}

function extentText({ lines, linesRead, isTail }: Log, filter: string, isLoading: boolean): string {
  const count = (n: number) => `${n.toLocaleString("en")} ${n === 1 ? "line" : "lines"}`;
  if (filter === "") {
    if (isLoading) return "Loading …";
    return isTail ? "Showing only the last lines. The filter and Download cover all that the node keeps." : "";
  }
  if (isLoading) return `Searching: ${count(linesRead)} so far …`;
  return `Searched ${count(linesRead)}.${isTail ? ` Showing only the last ${count(lines.length)} that match.` : ""}`;
}

/** Saves a file for each log that has output. One that cannot be read does not keep the others from being saved. */
async function download(region: string, sources: readonly Source[], type: LogType): Promise<void> {
  /** By their reason. */
  const failures = new Map<string, string[]>();
  let hasSaved = false;
  for (const source of sources) {
    try {
      const blob = await blobOf(readBytes(api, { ...source, type }, { region }));
      if (blob.size === 0) continue;
      save(blob, `${source.task}-${source.allocation.slice(0, 8)}.${type}.log`);
      hasSaved = true;
    } catch (error) {
      const reason = reasonOf(error as Error);
      failures.set(reason, [...(failures.get(reason) ?? []), nameOf(source)]);
    }
  }
  const sentences = [...failures].map(([reason, names]) => `Could not save ${listed(names)}: ${reason}`);
  if (failures.size > 0) throw new Error(sentences.join("; "));
  if (!hasSaved) throw new Error(`There is no output on ${type} to save.`);
}

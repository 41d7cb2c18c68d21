// Output of tasks: followed, searched, downloaded, of several allocations together.
import { useSignal } from "@preact/signals";
import { type ByteStream, type JobLogLine, jobLogs, logs, readBytes } from "@steppe/api-client";
import { useEffect } from "preact/hooks";
import { address, choose, type JobName, to } from "../address.ts";
import { api } from "../api/request.ts";
import { Action } from "../parts/action.tsx";
import { type LogLine, LogView } from "../parts/log-view.tsx";
import { reasonOf } from "../parts/problem.tsx";

/** Browsers have six connections to a host: one is for events, one for the job's allocations, one for all else. */
const CONNECTIONS = 3;
/** Lines of each log that were written before. */
const TAIL = { task: 1000, job: 100 };
const KEPT = 5000;
const COLOURS = 4;

type Source = Pick<JobLogLine, "allocation" | "task">;
type Output = Source & Pick<JobLogLine, "type" | "text">;
type LogType = "stdout" | "stderr";

const nameOf = ({ allocation, task }: Source) => `${allocation.slice(0, 8)}/${task}`;

export function TaskLogs({ region, allocation, task }: Source & { readonly region: string }) {
  async function* read(type: LogType, signal: AbortSignal): AsyncGenerator<Output> {
    for await (const text of logs(api, allocation, task, { region, type, follow: true, tail: TAIL.task, signal }))
      yield { allocation, task, type, text };
  }
  return <Logs key={`${region} ${allocation}`} region={region} read={read} />;
}

export function JobLogs({ name: { region, namespace, id } }: { readonly name: JobName }) {
  const options = { namespace, regions: [region], follow: true, tail: TAIL.job, connections: CONNECTIONS };
  const read = (type: LogType, signal: AbortSignal) => jobLogs(api, id, { ...options, type, signal });
  return <Logs key={`${region} ${namespace} ${id}`} region={region} read={read} hasSeveral />;
}

interface LogsProps {
  readonly region: string;
  readonly hasSeveral?: boolean;
  read(type: LogType, signal: AbortSignal): AsyncIterable<Output>;
}

function Logs({ region, read, hasSeveral }: LogsProps) {
  const type = address.value.query.get("type") === "stderr" ? "stderr" : "stdout";
  const lines = useSignal<readonly (Output & LogLine)[]>([]);
  /** Those that have written something, by name. */
  const sources = useSignal<ReadonlyMap<string, Source>>(new Map());
  const failure = useSignal<Error | undefined>(undefined);
  const retries = useSignal(0);
  const isFollowing = useSignal(true);
  useEffect(() => {
    const over = new AbortController();
    [lines.value, sources.value, failure.value] = [[], new Map(), undefined];
    let count = 0;
    let waiting: (Output & LogLine)[] = [];
    // A program may write faster than a page can be drawn.
    const timer = setInterval(() => {
      if (waiting.length === 0) return;
      lines.value = [...lines.value, ...waiting].slice(-KEPT);
      waiting = [];
    }, 100);
    const take = async () => {
      for await (const { allocation, task, ...line } of read(type, over.signal)) {
        const source = { allocation, task };
        if (task !== "" && !sources.value.has(nameOf(source)))
          sources.value = new Map([...sources.value, [nameOf(source), source]]);
        waiting.push({ ...source, type: line.type, text: line.text, key: count++ });
      }
    };
    take().catch((error: Error) => {
      if (!over.signal.aborted) failure.value = error;
    });
    return () => {
      over.abort();
      clearInterval(timer);
    };
  }, [type, retries.value]);
  const names = [...sources.value.keys()];
  const only = address.value.query.get("of") ?? "";
  const isShown = (it: Source) => only === "" || it.task === "" || nameOf(it) === only;
  const sourceOf = (line: Output) => (
    <>
      {line.task !== "" && (
        <a
          class={`source s${names.indexOf(nameOf(line)) % COLOURS}`}
          href={to(["allocations", line.allocation], { region })}
        >
          {nameOf(line)}
        </a>
      )}
      {line.type === "error" && <strong>steppe: </strong>}
    </>
  );
  return (
    <LogView
      lines={lines.value.filter(isShown)}
      isFollowing={isFollowing}
      sourceOf={hasSeveral ? sourceOf : undefined}
      choices={
        <>
          {hasSeveral && (
            <select
              aria-label="Task"
              value={only}
              onChange={({ currentTarget }) => choose({ of: currentTarget.value })}
            >
              <option value="">All tasks</option>
              {names.map((name) => (
                <option key={name}>{name}</option>
              ))}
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
      actions={
        <Action run={() => download(region, [...sources.value.values()].filter(isShown), type)}>Download</Action>
      }
      notice={
        failure.value && (
          <p class="problem" role="alert">
            {reasonOf(failure.value)}{" "}
            <button type="button" onClick={() => retries.value++}>
              Retry
            </button>
          </p>
        )
      }
    />
  );
}

/** All that is kept, a file of each. By requests of the page, as a link could not show a token. */
async function download(region: string, sources: readonly Source[], type: LogType): Promise<void> {
  for (const { allocation, task } of sources) {
    await save(readBytes(api, { allocation, task, type }, { region }), `${task}-${allocation.slice(0, 8)}.${type}.log`);
  }
}

export async function save(chunks: ByteStream, name: string): Promise<void> {
  const parts: BlobPart[] = [];
  for await (const chunk of chunks) parts.push(chunk as BlobPart);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

// Output of tasks: followed, searched, downloaded, of several allocations together.
import { useSignal } from "@preact/signals";
import { type ByteStream, logs } from "@steppe/api-client";
import { useEffect } from "preact/hooks";
import { address, choose, type JobName, to } from "../address.ts";
import { api } from "../api/request.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { filterOf } from "../filter.ts";
import { Action } from "../parts/action.tsx";
import { type LogLine, LogView } from "../parts/log-view.tsx";
import { Problem, reasonOf } from "../parts/problem.tsx";

/** Browsers have six connections to a host: one is for events, one for all else. */
const TOGETHER_MAX = 4;
/** Of what was written before. */
const FIRST_BYTES = 64 * 1024;
const KEPT = 5000;

export interface Source {
  readonly allocation: string;
  readonly task: string;
  /** Shown before each line where there are several. */
  readonly name: string;
}

interface Line extends LogLine {
  readonly source: number;
}

interface TaskLogsProps {
  readonly region: string;
  readonly allocation: string;
  readonly task: string;
}

export function TaskLogs({ region, allocation, task }: TaskLogsProps) {
  return <Logs region={region} sources={[{ allocation, task, name: task }]} />;
}

/** Of a job's allocations that run, the newest first. */
export function JobLogs({ name }: { readonly name: JobName }) {
  const { region, namespace, id } = name;
  const query = { namespace, filter: filterOf({ JobID: id, ClientStatus: "running" }), per_page: 50, reverse: true };
  const loaded = useLoaded(`logs of ${region} ${namespace} ${id}`, (signal) =>
    api.call("GET /v1/allocations", { region, query, signal }),
  );
  const all = (loaded.value ?? []).flatMap(({ ID, Name, TaskStates }) =>
    Object.keys(TaskStates ?? {}).map((task) => ({
      allocation: ID,
      task,
      name: `${Name.slice(Name.lastIndexOf(".") + 1)} ${task}`,
    })),
  );
  const chosen = address.value.query.get("of")?.split(",");
  const keyOf = ({ allocation, task }: Source) => `${allocation.slice(0, 8)}/${task}`;
  const shown = all.filter((it, n) => chosen?.includes(keyOf(it)) ?? n < TOGETHER_MAX);
  const toggle = (source: Source) => {
    const keys = shown.map(keyOf);
    const key = keyOf(source);
    choose({ of: (keys.includes(key) ? keys.filter((it) => it !== key) : [...keys, key]).join(",") });
  };
  return (
    <>
      <Problem of={loaded} what="the logs" />
      {loaded.value && all.length === 0 && <p class="faint">This job has no running allocations.</p>}
      {all.length > 1 && (
        <fieldset class="buttons">
          <legend>Show logs of</legend>
          {all.map((source) => {
            const isShown = shown.includes(source);
            return (
              <label key={keyOf(source)} class="check">
                <input
                  type="checkbox"
                  checked={isShown}
                  disabled={!isShown && shown.length >= TOGETHER_MAX}
                  onChange={() => toggle(source)}
                />
                {source.name}
              </label>
            );
          })}
        </fieldset>
      )}
      {shown.length > 0 && <Logs key={shown.map(keyOf).join()} region={region} sources={shown} />}
    </>
  );
}

function Logs({ region, sources }: { readonly region: string; readonly sources: readonly Source[] }) {
  const type = address.value.query.get("type") === "stderr" ? "stderr" : "stdout";
  const lines = useSignal<readonly Line[]>([]);
  const failure = useSignal<Error | undefined>(undefined);
  const retries = useSignal(0);
  const isFollowing = useSignal(true);
  useEffect(() => {
    const over = new AbortController();
    lines.value = [];
    failure.value = undefined;
    let count = 0;
    let waiting: Line[] = [];
    // A program may write faster than a page can be drawn.
    const timer = setInterval(() => {
      if (waiting.length === 0) return;
      lines.value = [...lines.value, ...waiting].slice(-KEPT);
      waiting = [];
    }, 100);
    const read = async (source: Source, n: number) => {
      const options = { region, type, follow: true, origin: "end", offset: FIRST_BYTES, signal: over.signal } as const;
      for await (const text of logs(api, source.allocation, source.task, options))
        waiting.push({ key: count++, source: n, text });
    };
    for (const [n, source] of sources.entries()) {
      read(source, n).catch((error: unknown) => {
        if (!over.signal.aborted) failure.value = error instanceof Error ? error : new Error(String(error));
      });
    }
    return () => {
      over.abort();
      clearInterval(timer);
    };
  }, [type, region, retries.value]);
  const sourceOf = ({ source }: Line) => (
    <a class={`source s${source}`} href={to(["allocations", sources[source]?.allocation ?? ""], { region })}>
      {sources[source]?.name}
    </a>
  );
  return (
    <LogView
      lines={lines.value}
      isFollowing={isFollowing}
      sourceOf={sources.length > 1 ? sourceOf : undefined}
      choices={
        <select
          aria-label="Stream"
          value={type}
          onChange={({ currentTarget }) => choose({ type: currentTarget.value })}
        >
          <option>stdout</option>
          <option>stderr</option>
        </select>
      }
      actions={<Action run={() => download(region, sources, type)}>Download</Action>}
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
async function download(region: string, sources: readonly Source[], type: "stdout" | "stderr"): Promise<void> {
  for (const { allocation, task } of sources) {
    const query = { task, type, plain: true, origin: "start" } as const;
    const response = await api.stream("GET /v1/client/fs/logs/{id}", { id: allocation, region, query });
    await save(response, `${task}-${allocation.slice(0, 8)}.${type}.log`);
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

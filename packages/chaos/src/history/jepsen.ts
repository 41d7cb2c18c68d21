// Jepsen's histories, as Knossos and Elle read them. An entry invokes an operation of a process, or completes it, and
// the order of the entries is the order in time.
import { type ModelName, type Operation, operationProblem, quote } from "@steppe/checkers";
import type { WorkloadHistory } from "../expectations/workloads.ts";
import { MemoryGuard } from "../memory.ts";
import { type EdnMap, EdnReader } from "./edn.ts";
import { InvalidLine } from "./json-lines.ts";

interface Invocation {
  readonly entry: EdnMap;
  readonly start: number;
}

/** From an entry's `f` and `value`. Undefined if the model has no such function. */
type Translation = (f: unknown, value: unknown) => (Pick<Operation, "call" | "result"> & { key?: unknown }) | undefined;

const OUTCOMES = new Map<unknown, Operation["outcome"]>([
  ["ok", "ok"],
  ["fail", "failed"],
  ["info", "unknown"],
]);
const EDN_ENTRY = /:type[\s,]+:(invoke|ok|fail|info)\b/;
const JSON_ENTRY = /"type"\s*:\s*"(invoke|ok|fail|info)"/;
/** Keeps entries with equal times in their order. */
const TICK_MS = 1e-6;

const TRANSLATIONS: Readonly<Partial<Record<ModelName, Translation>>> = {
  set(f, written) {
    const [key, value] = splitKey(written, (it) => f === "add" || typeof it === "object");
    if (f === "add") return { key, call: { op: "write", value } };
    return f === "read" ? { key, call: { op: f }, result: value ?? [] } : undefined;
  },
  register(f, written) {
    const [key, value] = splitKey(written, (it) => f !== "cas" || Array.isArray(it));
    if (f === "read") return { key, call: { op: f }, result: value ?? null };
    if (f === "write") return { key, call: { op: f, value } };
    return f === "cas" && Array.isArray(value)
      ? { key, call: { op: f, expected: value[0], value: value[1] } }
      : undefined;
  },
  "list-append"(f = "txn", value) {
    if (f !== "txn" || !Array.isArray(value) || !value.every(Array.isArray)) return undefined;
    const steps = value.map(([action, key, element]) => (action === "r" ? ["read", key] : [action, key, element]));
    const result = value.flatMap(([action, , list]) => (action === "r" ? [list ?? []] : []));
    return { call: { op: "transaction", steps }, result };
  },
};

/** `head` is the start of a file. */
export function isJepsenHistory(head: string): boolean {
  return !/"(call|workload)"\s*:/.test(head) && (EDN_ENTRY.test(head) || JSON_ENTRY.test(head));
}

/** Rejects with the first line that is invalid. */
export async function readJepsenHistory(
  file: string,
  chunks: AsyncIterable<Buffer>,
  model: ModelName | undefined,
): Promise<WorkloadHistory[]> {
  const translate = model && TRANSLATIONS[model];
  if (model === undefined || translate === undefined)
    throw new Error(`${file} is a history of Jepsen: pass -model with one of ${Object.keys(TRANSLATIONS).join(", ")}`);
  const [history, memory] = [new JepsenHistory(model, translate), new MemoryGuard()];
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let [reader, head]: [EdnReader?, string?] = [];
  try {
    for await (const chunk of chunks) {
      head = (head ?? "") + decoder.decode(chunk, { stream: true });
      // The notation shows in the first entry.
      if (reader === undefined && !isJepsenHistory(head)) continue;
      reader ??= new EdnReader(!EDN_ENTRY.test(head), (entry) => history.add(entry));
      reader.read(head);
      head = "";
      if (memory.isFull(chunk.length))
        throw new InvalidLine("does not fit in memory: allow more with NODE_OPTIONS=--max-old-space-size=MB");
    }
    reader?.end();
    return history.end();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_ENCODING_INVALID_ENCODED_DATA")
      throw new Error(`${file} is not in UTF-8: save the file as UTF-8`);
    throw error instanceof InvalidLine ? new Error(`line ${reader?.line} of ${file} ${error.message}`) : error;
  }
}

class JepsenHistory {
  readonly #model: ModelName;
  readonly #translate: Translation;
  readonly #byKey = new Map<string, Operation[]>();
  /** By process. */
  readonly #invoked = new Map<unknown, Invocation>();
  readonly #idleSinceMs = new Map<unknown, number>();
  #originMs: number | undefined;
  #nowMs = 0;

  constructor(model: ModelName, translate: Translation) {
    this.#model = model;
    this.#translate = translate;
  }

  add(entry: EdnMap): void {
    const [process = 0, type, time] = ["process", "type", "time"].map((it) => entry.get(it));
    if (process === "nemesis") return;
    this.#advance(typeof time === "number" || typeof time === "bigint" ? Number(time) / 1e6 : undefined);
    const invocation = this.#invoked.get(process);
    const outcome = OUTCOMES.get(type);
    if (type === "invoke") {
      if (invocation !== undefined)
        throw new InvalidLine(`invokes an operation of process ${process}, which has not completed its last`);
      // Now, so that an error has the number of this line.
      this.#operationOf({ entry, start: this.#nowMs }, "unknown");
      this.#invoked.set(process, { entry, start: this.#nowMs });
    } else if (outcome !== undefined) {
      // Without its invocation, an operation may have begun as soon as its process was idle.
      const start = invocation?.start ?? (this.#idleSinceMs.get(process) ?? 0) + TICK_MS / 2;
      this.#record(
        this.#operationOf({ entry: outcome === "ok" ? entry : (invocation?.entry ?? entry), start }, outcome),
      );
      this.#invoked.delete(process);
      this.#idleSinceMs.set(process, this.#nowMs);
    } else throw new InvalidLine(`has the type ${quote(String(type))}: expected invoke, ok, fail or info`);
  }

  end(): WorkloadHistory[] {
    for (const invocation of this.#invoked.values()) this.#record(this.#operationOf(invocation, "unknown"));
    return [...this.#byKey].map(([name, operations]) => ({ name, model: this.#model, operations }));
  }

  /** Without times, each entry takes a millisecond. */
  #advance(ms: number | undefined): void {
    // Jepsen counts from the start of its test. A double could not tell apart the nanoseconds since 1970.
    this.#originMs ??= ms !== undefined && ms > 1e9 ? ms : 0;
    this.#nowMs = ms === undefined ? this.#nowMs + 1 : Math.max(this.#nowMs + TICK_MS, ms - this.#originMs);
  }

  #operationOf({ entry, start }: Invocation, outcome: Operation["outcome"]): Operation {
    const { key, call, result } = this.#translate(entry.get("f"), entry.get("value")) ?? {};
    if (call === undefined)
      throw new InvalidLine(
        `has an operation ${quote(String(entry.get("f")))} that the ${this.#model} model does not know`,
      );
    const operation = {
      client: `process ${entry.get("process") ?? 0}`,
      key: key === undefined ? "history" : `key ${key}`,
      call,
      start,
      end: this.#nowMs,
      outcome,
      result: outcome === "ok" ? result : undefined,
    };
    const problem = operationProblem(this.#model, operation);
    if (problem !== undefined) throw new InvalidLine(problem);
    return operation;
  }

  #record(operation: Operation): void {
    // A read that returned nothing says nothing, and may not even name its key.
    if (operation.outcome !== "ok" && (operation.call as { op: string }).op === "read") return;
    this.#byKey.get(operation.key)?.push(operation) ?? this.#byKey.set(operation.key, [operation]);
  }
}

/** A test of independent objects has a pair of a key and a value in place of each value. */
function splitKey(written: unknown, isValue: (second: unknown) => boolean): readonly unknown[] {
  return Array.isArray(written) && written.length === 2 && isValue(written[1]) ? written : [undefined, written];
}

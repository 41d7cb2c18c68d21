// Before the faults, checks that a workload's clients work: writes are acknowledged, reads return them as written, and
// the reply to every form of request can be parsed.
import { type DataType, dataTypeOf } from "@steppe/checkers";
import { instanceOf } from "../expectations/operations.ts";
import { UnreadableReply } from "../target/output.ts";
import { cannotStart } from "../target/program.ts";
import { instanceVariables } from "../target/services.ts";
import { type AttemptResult, attemptWithin, Timeout } from "../workloads/attempt.ts";
import { COMMAND_TIMEOUT_MS } from "../workloads/command.ts";
import { type Caller, instanceName } from "../workloads/placement.ts";
import { valuesOf, WrongResult, writtenBy } from "../workloads/values.ts";
import type { Recorded, WorkloadRunner } from "../workloads/workload-runner.ts";
import type { Problem, RunContext } from "./context.ts";

/** With one value, a read that prints all values on one line would look right. */
const WRITES_MIN = 2;
/** How often a new value is written, since members may lose the earlier ones while they join each other. */
const WRITE_AGAIN_MS = 1_000;
/** An instance that is up, and keeps refusing reads for this long, is taken for a secondary that serves none. */
const REFUSAL_MS = 3_000;
const EXPECTED_OUTPUT: Readonly<Partial<Record<DataType, string>>> = {
  set: "the written values, one on each line",
  register: "the value, as it was written",
  lists: "the values of its list, on one line",
};
const LINES_SHOWN = 5;
const LINE_LENGTH_SHOWN = 200;

export class WarmUp {
  readonly #context: RunContext;
  readonly #runner: WorkloadRunner;
  /** Since the test has not begun, each starts and ends at 0. */
  readonly #writes: Recorded[] = [];
  /** The instances that have returned a written value. */
  readonly #confirmed = new Set<string>();
  #isSetUp: boolean;
  #reads: readonly Recorded[] = [];
  /** The latest attempts at the other forms of request: a `cas`, or transactions that both read and append. */
  #others: readonly Recorded[] = [];
  /** Selects the instance to write to. It advances when a write fails, or when no read returns the written values. */
  #writer = 0;
  #writtenAtMs = -Infinity;
  #refusedSinceMs: number | undefined;

  constructor(context: RunContext, runner: WorkloadRunner) {
    this.#context = context;
    this.#runner = runner;
    this.#isSetUp = runner.workload.setup === undefined;
  }

  /** Undefined once the test can begin. `isFormed` says that the jobs are up and have no restart pending. */
  async findProblem(isFormed: boolean): Promise<Problem | undefined> {
    if (isFormed) await this.#context.services.refresh();
    const problem = (await this.#setUp()) ?? (await this.#inspect(isFormed));
    return problem && { ...problem, text: `workload ${this.#runner.workload.name}: ${problem.text}` };
  }

  /** Records the writes so far, and sets how many instances must answer at the end. A value lost before the test is ignored. */
  finish(): void {
    const runner = this.#runner;
    const { model, minInstances } = runner.workload;
    const present = new Set(this.#reads.flatMap(valuesOf));
    for (const write of this.#writes) {
      // Any of these writes may still reach a register, and the check has to know its value then.
      const [value = ""] = writtenBy(write.call);
      if (dataTypeOf(model) === "register" || present.has(value)) runner.record(write);
      else runner.values.ignore(value);
    }
    const answered = this.#reads.filter(({ outcome }) => outcome === "ok");
    const haveAllServed = this.#reads.every((it) => this.#confirmed.has(instanceOf(it)));
    runner.minInstances = minInstances ?? Math.max(1, (haveAllServed ? this.#reads : answered).length);
  }

  /** Tries `setup` on one instance after another, until it has succeeded once. */
  async #setUp(): Promise<Problem | undefined> {
    const { signal, programs, services } = this.#context;
    const { setup = "", service = "" } = this.#runner.workload;
    if (this.#isSetUp) return undefined;
    let failure: AttemptResult | undefined;
    for (const { place, instance } of await this.#runner.placement.readers()) {
      const result = await attemptWithin(COMMAND_TIMEOUT_MS, signal, (it) =>
        programs.run(setup, place, instanceVariables(instance), it),
      );
      this.#isSetUp = result.ok;
      if (result.ok) return undefined;
      failure ??= result;
    }
    if (failure === undefined) return { severity: "pending", text: services.absenceOf(service) };
    return { severity: failure.isPermanent ? "fatal" : "pending", text: `setup failed: ${failure.detail}` };
  }

  async #inspect(isFormed: boolean): Promise<Problem | undefined> {
    const { model } = this.#runner.workload;
    if (!isFormed) this.#confirmed.clear();
    else if (dataTypeOf(model) !== "role") await this.#write();
    this.#reads = await this.#runner.readAll();
    const { causes } = this.#runner;
    const mistaken = [...this.#reads, ...this.#writes.slice(-1), ...this.#others].find(
      (it) => cannotStart(causes.get(it)) || causes.get(it) instanceof WrongResult,
    );
    if (mistaken !== undefined) {
      const lacksDocker = /docker(-compose)?: .*not found/.test(mistaken.error ?? "");
      const hint = lacksDocker ? ". In a container there is no docker: set inside, or on_host = true" : "";
      return { severity: "fatal", text: `${describeFailure(mistaken)}${hint}` };
    }
    if (dataTypeOf(model) === "role") return this.#roleProblem();
    return isFormed ? await this.#dataProblem() : undefined;
  }

  async #write(): Promise<void> {
    const runner = this.#runner;
    if (this.#acknowledged.length >= WRITES_MIN && performance.now() - this.#writtenAtMs < WRITE_AGAIN_MS) return;
    if (this.#acknowledged.length >= WRITES_MIN && this.#confirmed.size === 0) this.#writer++;
    const callers = await runner.placement.callers();
    for (let failures = 0; failures < callers.length; ) {
      const caller = callers[this.#writer % callers.length] as Caller;
      const write = await runner.perform(caller, runner.newWrite());
      this.#writes.push(write);
      if (write.outcome === "ok" && this.#acknowledged.length >= WRITES_MIN) {
        await this.#tryOtherForms(caller, write);
        break;
      }
      if (write.outcome === "ok") continue;
      failures++;
      this.#writer++;
    }
    this.#writtenAtMs = performance.now();
  }

  async #tryOtherForms(caller: Caller, write: Recorded): Promise<void> {
    if (this.#others.length > 0 && this.#failedForm() === undefined) return;
    const others: Recorded[] = [];
    for (const request of this.#runner.otherForms(write.call.value ?? ""))
      others.push(await this.#runner.perform(caller, request));
    this.#others = others;
    this.#writes.push(...others.filter(({ call }) => call.op === "cas"));
  }

  /** A service may reject one form, such as a read after a write, but a test without any would prove little. */
  #failedForm(): Recorded | undefined {
    if (this.#others.every(({ outcome }) => outcome !== "ok")) return this.#others[0];
    return this.#others.find((it) => this.#runner.causes.get(it) instanceof UnreadableReply);
  }

  get #acknowledged(): Recorded[] {
    return this.#writes.filter(({ outcome }) => outcome === "ok");
  }

  #roleProblem(): Problem | undefined {
    const holders = this.#reads.filter(({ result }) => result === true).map(instanceOf);
    if (holders.length > 1) return { severity: "minor", text: `${holders.join(" and ")} all claim the role` };
    if (holders.length === 1) return undefined;
    const failed = this.#reads.find(({ outcome }) => outcome !== "ok");
    return { severity: "pending", text: `no instance claims the role${failed ? `; ${describeFailure(failed)}` : ""}` };
  }

  async #dataProblem(): Promise<Problem | undefined> {
    const { values } = this.#runner;
    const [reads, written] = [this.#reads, this.#acknowledged.flatMap(({ call }) => writtenBy(call))];
    if (written.length < WRITES_MIN) {
      const failed = this.#writes.findLast(({ outcome }) => outcome !== "ok") as Recorded;
      return { severity: "pending", text: describeFailure(failed) };
    }
    const garbled = [...reads, ...this.#others].find((read) => !valuesOf(read).every((it) => values.isOwn(it)));
    if (garbled !== undefined) return { severity: "fatal", text: this.#describeOutput(garbled) };
    const failedForm = this.#failedForm();
    if (failedForm !== undefined) return { severity: "pending", text: describeFailure(failedForm) };
    for (const read of reads) if (valuesOf(read).length > 0) this.#confirmed.add(instanceOf(read));
    const lacking = reads.filter((it) => !this.#confirmed.has(instanceOf(it)));
    const first = lacking.find(({ outcome }) => outcome === "ok") ?? lacking[0];
    if (first === undefined) return undefined;
    const text =
      first.outcome === "ok"
        ? `the write of ${written.at(-1)} was acknowledged, but the read of ${first.client} returns no value of this run`
        : describeFailure(first);
    if (lacking.length === reads.length) return { severity: "pending", text };
    const areRefusing = (await Promise.all(lacking.map((it) => this.#isRefusal(it)))).every(Boolean);
    this.#refusedSinceMs = areRefusing ? (this.#refusedSinceMs ?? performance.now()) : undefined;
    return performance.now() - (this.#refusedSinceMs ?? Infinity) >= REFUSAL_MS
      ? undefined
      : { severity: "minor", text };
  }

  /** Whether the read failed at once, on an instance that accepts connections. */
  async #isRefusal(read: Recorded): Promise<boolean> {
    const { programs, signal } = this.#context;
    const { placement, workload, causes } = this.#runner;
    const { place, instance } = (await placement.readers()).find((it) => instanceName(it) === instanceOf(read)) ?? {};
    if (read.outcome === "ok" || causes.get(read) instanceof Timeout || instance === undefined) return false;
    const connect = async (): Promise<undefined> =>
      void (await programs.connect(place?.from, instance.host, instance.port)).on("error", () => undefined).destroy();
    return (await attemptWithin(workload.timeoutMs, signal, connect)).ok;
  }

  #describeOutput(read: Recorded): string {
    const { model } = this.#runner.workload;
    const lines = valuesOf(read).flatMap((it) => it.split("\n"));
    const firstOdd = lines.findIndex((it) => !this.#runner.values.isOwn(it));
    const shown = lines.slice(Math.max(0, firstOdd - LINES_SHOWN + 1)).slice(0, LINES_SHOWN);
    return [
      `a read must print only ${EXPECTED_OUTPUT[dataTypeOf(model)]}.`,
      `After the write of ${this.#acknowledged.flatMap(({ call }) => writtenBy(call)).at(-1)}, the read of ${read.client} printed:`,
      ...shown.map((it) => `  ${it.length > LINE_LENGTH_SHOWN ? `${it.slice(0, LINE_LENGTH_SHOWN)}…` : it}`),
      ...(lines.length > shown.length ? [`  (${shown.length} of ${lines.length} lines)`] : []),
    ].join("\n    ");
  }
}

export function describeFailure({ call, client, error }: Recorded): string {
  return `the ${call.op} of ${client} failed: ${error}`;
}

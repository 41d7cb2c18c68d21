import { seconds } from "@steppe/checkers";
import { formatOperation, OPERATIONS, type Operation, STOP_ORDER, takesDown } from "@steppe/cluster";
import { inContext, messageOf } from "../errors.ts";
import { nameOf, type PlannedStep } from "../scenario/steps.ts";
import type { FaultRecord } from "../schema/result.ts";
import type { RunContext } from "./context.ts";

interface Injection {
  readonly record: { -readonly [Key in keyof FaultRecord]: FaultRecord[Key] };
  /** The cluster's ID of the fault. */
  id?: number | undefined;
  /** Set while the fault is in effect. */
  undo?: (() => unknown) | undefined;
}

/** Carries out steps, and knows which of the cluster's faults are this run's. */
export class Injector {
  readonly #context: RunContext;
  readonly #injections = new Map<PlannedStep, Injection>();

  constructor(context: RunContext) {
    this.#context = context;
  }

  get records(): FaultRecord[] {
    return [...this.#injections.values()].map(({ record }) => ({ ...record }));
  }

  /** The steps whose faults are in effect, oldest first. */
  get activeSteps(): PlannedStep[] {
    return [...this.#injections].filter(([, { undo }]) => undo !== undefined).map(([step]) => step);
  }

  /** A server cannot start while its NATS is down, stalled or cut off, so processes start last, beginning with NATS. */
  get undoOrder(): PlannedStep[] {
    const rank = ({ do: operation }: PlannedStep): number => {
      // Only a region that is up again can end its drain.
      if (operation !== undefined && OPERATIONS[operation.kind].scope === "region") return -2;
      if (operation === undefined || !takesDown(operation.kind) || !("target" in operation)) return STOP_ORDER.length;
      const targeted = this.#context.target.parts.find(({ id }) => id === operation.target);
      // A region comes after its processes, so that they all start together.
      return targeted === undefined ? -1 : STOP_ORDER.indexOf(targeted.role);
    };
    return this.activeSteps.sort((a, b) => rank(a) - rank(b)).reverse();
  }

  apply(step: PlannedStep): Promise<void> {
    return inContext(step, `could not apply "${nameOf(step)}"`, async () => {
      const { now, log, signal } = this.#context;
      const region = step.do !== undefined && "target" in step.do ? step.do.target.split("/", 1)[0] : undefined;
      const injection: Injection = { record: { text: nameOf(step), region, startMs: now() } };
      this.#injections.set(step, injection);
      log(nameOf(step));
      try {
        if (step.do !== undefined) return await this.#operate(step.do, injection);
        const undo = await step.run?.(signal);
        if (typeof undo === "function") injection.undo = () => undo();
        else if (step.forMs !== undefined) throw new Error("a step with forMs must return a function that undoes it");
      } catch (error) {
        injection.record.error = messageOf(error);
        throw error;
      } finally {
        if (injection.undo === undefined) injection.record.endMs = now();
        this.noticeEnded();
      }
    });
  }

  async undo(step: PlannedStep): Promise<void> {
    const injection = this.#injections.get(step);
    if (injection?.undo === undefined) return;
    const { undo, record, id } = injection;
    injection.undo = undefined;
    this.#context.log(`undo ${record.text}`);
    await inContext(step, `could not undo "${record.text}"`, async () => {
      try {
        await this.#noteMisses([injection]);
        await undo();
      } catch (error) {
        // A fault with a count may have hit its last request just now, and so ended by itself.
        if (step.do !== undefined && "count" in step.do && !this.#isInEffect(id)) return;
        record.error = messageOf(error);
        throw error;
      }
    });
    record.endMs = this.#context.now();
  }

  /** A fault also ends by a later step, such as `restart`, or with the last request that it was to hit. */
  noticeEnded(): void {
    for (const injection of this.#injections.values()) {
      if (injection.undo === undefined || injection.id === undefined || this.#isInEffect(injection.id)) continue;
      injection.undo = undefined;
      injection.record.endMs = this.#context.now();
    }
  }

  async #operate(operation: Operation, injection: Injection): Promise<void> {
    const { target } = this.#context;
    if (OPERATIONS[operation.kind].undoes?.includes("requests")) await this.#noteMisses([...this.#injections.values()]);
    const earlier = target.faults.map(({ id }) => id);
    try {
      await target.apply(operation);
    } finally {
      // An operation that fails on some processes leaves a fault on the others.
      const text = formatOperation(operation);
      const fault = target.faults.find((it) => !earlier.includes(it.id) && formatOperation(it.operation) === text);
      injection.id = fault?.id;
      injection.undo = fault && (() => target.apply({ kind: "undo", id: fault.id }));
    }
  }

  /** Notes those of the ending faults that matched no request: such an API fault has tested nothing. */
  async #noteMisses(ending: readonly Injection[]): Promise<void> {
    const { target, note } = this.#context;
    const hasMissed = ({ id }: Injection): boolean => target.faults.some((it) => it.id === id && it.hits === 0);
    if (ending.some(hasMissed)) await target.refresh();
    for (const { record } of ending.filter(hasMissed)) {
      note(
        `"${record.text}" at ${seconds(record.startMs)} matched no request: API faults affect only your own clients, such as command probes.`,
      );
    }
  }

  #isInEffect(id: number | undefined): boolean {
    return this.#context.target.faults.some((fault) => fault.id === id);
  }
}

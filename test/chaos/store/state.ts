// The state machine: a set and a register.
import { is } from "./variants.ts";

export interface Command {
  /** The same in every retry of a request. */
  readonly id: string;
  readonly op: "add" | "write" | "cas" | "noop";
  readonly value: string;
  readonly expected?: string | undefined;
}

export const NOOP: Command = { id: "", op: "noop", value: "" };

export class State {
  /** A list, so that a value that was added twice shows. */
  readonly set: { readonly value: string; readonly addedMs: number }[] = [];
  register: string | null = null;
  /** By request ID. False for a cas that did not match. */
  readonly results = new Map<string, boolean>();

  apply(command: Command): void {
    if (this.results.has(command.id) && !(is("doubled-retry") && command.op === "add")) return;
    this.results.set(command.id, this.execute(command));
  }

  execute({ op, value, expected }: Command): boolean {
    if (op === "cas" && this.register !== expected) return false;
    if (op === "add") this.set.push({ value, addedMs: performance.now() });
    else if (op !== "noop") this.register = value;
    return true;
  }

  /** Leaves out what was added within the last `lagMs`. */
  values(lagMs = 0): string[] {
    const untilMs = performance.now() - lagMs;
    return this.set.filter(({ addedMs }) => addedMs <= untilMs).map(({ value }) => value);
  }
}

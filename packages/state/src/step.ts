import { deriveId, type ErrorCode } from "@steppe/model";
import { Outcome } from "@steppe/proto";
import type { Changes } from "./changes.ts";
import { logSupports } from "./log-version.ts";
import type { Moment } from "./tables/allocations.ts";

/** The context in which one command is applied. */
export interface Step {
  readonly index: number;
  /** Log time, unix nanoseconds. */
  readonly time: number;
  /** `index` and `time` as one object, shared by the allocations that the command writes. */
  readonly moment: Moment;
  readonly changes: Changes;
  /** Of the command, if it has a trace. */
  readonly traceparent?: string | undefined;
  /** A fresh id, the same one on every replica. */
  mint(): string;
}

export function createStep(
  index: number,
  time: number,
  seed: Uint8Array,
  changes: Changes,
  traceparent?: string,
): Step {
  let minted = 0;
  return { index, time, moment: { index, time }, changes, traceparent, mint: () => deriveId(seed, minted++) };
}

/** The traceparent for an entry of the outbox. Its digest covers every field, so even workers must know this one. */
export function outboxTraceparent({ logVersion }: { readonly logVersion: number }, step: Step): string | undefined {
  return logSupports(logVersion, "traces") ? step.traceparent : undefined;
}

/** The base of all outcomes. Thousands are remembered and most have only empty arrays, so they share these. */
const BLANK: Readonly<Outcome> = Object.freeze(Outcome.create());
for (const value of Object.values(BLANK)) if (Array.isArray(value)) Object.freeze(value);

/** The command took effect (or had nothing to do). */
export function done(step: Step, fields: Partial<Outcome> = {}): Outcome {
  return { ...BLANK, Index: step.index, ...fields };
}

/** The outcome of a rejected command, which has changed nothing. */
export function refuse(step: Step, code: ErrorCode, message: string): Outcome {
  return { ...BLANK, Index: step.index, Refusal: { Code: code, Message: message } };
}

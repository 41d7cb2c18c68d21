// Values as text, for messages and shells. This file has no imports, so small processes and the web UI can load it.

/** Also unwraps an `AggregateError`, as from `Promise.any` or a failed connection, whose own message gives no reason. */
export function messageOf(error: unknown): string {
  if (error instanceof AggregateError) return [...new Set(error.errors.map(messageOf))].join("; ");
  return error instanceof Error ? error.message : String(error);
}

/** "1 node" or "3 nodes". Only for nouns whose plural adds an "s". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Quotes the text as one word for `sh`. */
export function shellQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** The sentences that say why a region cannot schedule, and what to do. Undefined if no problem was observed. */
export function cannotSchedule(status: Readonly<Record<"Region" | "Problem" | "Remedy", string>>): string | undefined {
  const { Region, Problem, Remedy } = status;
  return Problem === "" ? undefined : `Region ${Region} cannot schedule: ${Problem}. ${Remedy}`;
}

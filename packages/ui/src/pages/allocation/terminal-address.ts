export type TaskPlace = Readonly<Record<"region" | "allocation" | "task", string>>;

/** A page of its own, with a security policy of its own. */
export function terminalAddress(of: TaskPlace): string {
  return `terminal.html#${new URLSearchParams(of)}`;
}

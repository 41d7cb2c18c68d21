import { existsSync, readdirSync } from "node:fs";
import { getPriority, setPriority } from "node:os";

/** So far behind those that serve. Who is not root cannot take it back. */
const NICE = 10;
const NICE_MAX = 19;

/** On Linux a priority belongs to a thread, and V8 has begun its own by now. */
export function lowerPriority(): void {
  const priority = Math.min(getPriority() + NICE, NICE_MAX);
  if (existsSync("/proc/self/task"))
    for (const thread of readdirSync("/proc/self/task")) setPriority(Number(thread), priority);
  else setPriority(priority);
}

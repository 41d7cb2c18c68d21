// How every test waits for real time. Deadlines of the product are tested on the step clock, or in the simulator.
import { setTimeout as sleep } from "node:timers/promises";

/** Only ends a wait that would never end. No test has another deadline, so none depends on the machine's speed. */
export const DEADLINE_MS: number = 300_000;

const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 250;

type Attempt<T> = () => T | Promise<T>;

/** Repeats `attempt` until it does not throw, and resolves with its result. `what` is for attempts without an assertion. */
export async function eventually<T>(...args: [attempt: Attempt<T>] | [what: string, attempt: Attempt<T>]): Promise<T> {
  const [what, attempt] = args.length === 1 ? ["an assertion", args[0]] : args;
  // Made here, so that its stack names the caller.
  const timeout = new Error(`timed out after ${DEADLINE_MS} ms waiting for: ${what}`);
  const startMs = performance.now();
  for (;;) {
    try {
      return await attempt();
    } catch (cause) {
      const waitedMs = performance.now() - startMs;
      if (waitedMs > DEADLINE_MS) throw Object.assign(timeout, { cause });
      // The pause grows, so that a test that waits for an election leaves the processors to the others.
      await sleep(Math.max(PAUSE_MIN_MS, Math.min(waitedMs / 5, PAUSE_MAX_MS)));
    }
  }
}

/** `eventually` for a condition or a search: `false` and `undefined` mean "not yet". */
export function until<T>(what: string, attempt: Attempt<T>): Promise<Exclude<T, undefined | false>> {
  return eventually(what, async () => {
    const found = await attempt();
    if (found === undefined || found === false) throw new Error(`the last attempt returned ${found}`);
    return found as Exclude<T, undefined | false>;
  });
}

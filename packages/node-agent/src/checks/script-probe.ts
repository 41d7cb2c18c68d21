// Runs a script check inside its task, in the same way as `alloc exec`.
import type { ExecProcess } from "../drivers/driver.ts";
import type { Question } from "./check-plan.ts";
import type { ProbeResult } from "./probe.ts";

type ScriptQuestion = Question & { kind: "script" };

const OUTPUT_MAX = 3 * 1024;
/** The exit code that means "warning", as in Consul. */
const WARNING = 1;

/** Never rejects. `exec` starts the command in the task, and may throw. */
export async function probeScript(
  question: ScriptQuestion,
  exec: (task: string, command: readonly string[]) => ExecProcess,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  let output = "";
  try {
    const command = exec(question.task, question.command);
    const stop = () => command.kill();
    deadline.addEventListener("abort", stop, { once: true });
    command.output((_, data) => {
      if (data !== undefined && output.length < OUTPUT_MAX) output += Buffer.from(data).toString("utf8");
    });
    command.closeInput();
    const { exitCode } = await command.exited;
    deadline.removeEventListener("abort", stop);
    if (deadline.aborted) return { ok: false, output: `timed out after ${timeoutMs} ms`, statusCode: 0 };
    const isWarning = exitCode === WARNING;
    return {
      ok: exitCode === 0 || (isWarning && question.warningIsWell),
      isWarning,
      output: output.slice(0, OUTPUT_MAX),
      statusCode: 0,
    };
  } catch (error) {
    return { ok: false, output: (error as Error).message, statusCode: 0 };
  }
}

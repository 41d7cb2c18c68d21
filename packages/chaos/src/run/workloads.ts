// What a run needs to know of a workload: whether the test can begin, and what its history is worth.
import type { WorkloadHistory } from "../expectations/workloads.ts";
import { cannotStart } from "../workloads/command.ts";
import type { Recorded, WorkloadRunner } from "../workloads/workload-runner.ts";
import type { Problem } from "./jobs.ts";

/** Undefined once every instance responds to a read or, for `exclusive`, once one of them claims the role. */
export async function workloadProblem(runner: WorkloadRunner): Promise<Problem | undefined> {
  const { name, model, service } = runner.workload;
  const problem = (severity: Problem["severity"], text: string): Problem => ({
    severity,
    text: `workload ${name}: ${text}`,
  });
  const unprepared = await runner.setUp();
  if (unprepared !== undefined)
    return problem(cannotStart(unprepared) ? "fatal" : "pending", `setup failed: ${unprepared}`);
  const reads = await runner.readAll();
  if (reads.length === 0) return problem("pending", `no instance of ${service} is registered`);
  const unstarted = reads.find(({ error = "" }) => cannotStart(error));
  if (unstarted !== undefined) return problem("fatal", describeFailure(unstarted));
  const failed = reads.find(({ outcome }) => outcome !== "ok");
  if (model !== "exclusive") {
    return (
      failed && problem(reads.some(({ outcome }) => outcome === "ok") ? "minor" : "pending", describeFailure(failed))
    );
  }
  if (reads.some(({ result }) => result === true)) return undefined;
  return problem("pending", `no instance claims the role${failed === undefined ? "" : `; ${describeFailure(failed)}`}`);
}

/** `isComplete` says whether the run has come to its end. */
export function historyOf(runner: WorkloadRunner, isComplete: boolean): WorkloadHistory {
  const { name, model } = runner.workload;
  return { name, model, operations: runner.history, incomplete: whyIncomplete(runner, isComplete) };
}

function whyIncomplete({ history, hasRunOutOfMemory }: WorkloadRunner, isComplete: boolean): string | undefined {
  if (!isComplete) return "the run did not reach its end";
  if (hasRunOutOfMemory) return `out of memory after ${history.length} operations: lower the rate or the duration`;
  const hasWritten = history.some(({ outcome, call }) => outcome === "ok" && call.op !== "read");
  const lacksRead = hasWritten && !history.some(({ outcome, call }) => outcome === "ok" && call.final);
  return lacksRead ? "no final read succeeded" : undefined;
}

export function notesOnWorkload({ workload: { name }, history, values }: WorkloadRunner): string[] {
  const finalReads = history.filter(({ call }) => call.final);
  const failed = finalReads.filter(({ outcome }) => outcome !== "ok");
  return [
    ...(failed.length < finalReads.length ? failed : []).map(
      (it) =>
        `Workload ${name} says nothing about the final data of ${it.call.instance ?? it.region}: ${describeFailure(it)}`,
    ),
    ...(values.hasSeenOthers
      ? [`Workload ${name} read values of an earlier run or another workload, and took them as absent.`]
      : []),
  ];
}

function describeFailure({ client, error }: Recorded): string {
  return `the read of ${client} failed: ${error}`;
}

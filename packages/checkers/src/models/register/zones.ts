// Gibbons and Korach's test for a register with unique values, with a chain of swaps in the place of a write. A chain's
// zone runs from the first end to the last start among its operations. The history is linearizable unless:
//
// 1. an operation fits no chain, or ended before its value can have been written (chains.ts);
// 2. a read started after an operation on a later version in its chain had ended;
// 3. each of two chains has an operation that ended before one of the other started, so that neither can come first.
//
// Longer cycles need no test: in any cycle, the chain with the first end and its predecessor are such a pair.
import { deadlineOf } from "../judgement.ts";
import { buildChains, type Chains, type Step, type Version } from "./chains.ts";
import { type Finding, findOverwrite, staleKind } from "./findings.ts";
import { type RegisterOperation, seenBy } from "./operation.ts";

/** `operations` are sorted by start, and none failed or is a mismatch. Undefined if a value is written twice. */
export function checkZones(operations: readonly RegisterOperation[]): Finding[] | undefined {
  const chains = buildChains(operations);
  if (chains === undefined) return undefined;
  const findings = [...chains.findings];
  for (const [step, rival] of findStale(chains.steps)) {
    const { operation, version } = step;
    const context = (): (RegisterOperation | undefined)[] => [
      ...(findOverwrite(operation, operations) ?? evidence(step, rival, chains)),
      operation.outcome === "ok" ? undefined : version.proof,
    ];
    findings.push({ kind: staleKind(operation), operation, context });
  }
  return findings;
}

/**
 * Sweeps the steps by their start, and yields each that breaks rule 2, or rule 3 with a step of the other chain. A stale
 * step is then left out, so that it does not put the blame on later ones.
 */
function* findStale(steps: readonly Step[]): Generator<[stale: Step, rival?: Step]> {
  const heads = steps
    .flatMap(({ operation, version }) => (version.head === version && version.writer === operation ? version : []))
    .sort((a, b) => firstEndOf(a) - firstEndOf(b) || 0);
  const lastSteps = new Map<Version | undefined, Step>();
  const lost = new Set<Version | undefined>();
  // Among the chains with an operation that has ended, the last steps of the two that started one most recently.
  let leader: Step | undefined;
  let runnerUp: Step | undefined;
  const rank = (step: Step | undefined): void => {
    if (step === undefined) return;
    if (step.version.head === leader?.version.head) leader = step;
    else if (startOf(step) > startOf(leader)) [leader, runnerUp] = [step, leader];
    else if (startOf(step) > startOf(runnerUp)) runnerUp = step;
  };
  let ended = 0;
  for (const step of steps) {
    const { operation, version } = step;
    const { head } = version;
    for (; firstEndOf(heads[ended]) < operation.start; ended++) rank(lastSteps.get(heads[ended]));
    const rival = leader?.version.head === head ? runnerUp : leader;
    if (lost.has(version)) continue;
    if (firstEndOf(version.next) < operation.start) yield [step];
    else if (rival !== undefined && firstEndOf(head) < startOf(rival)) {
      yield [step, rival];
      // Whatever builds on a lost update would only repeat it.
      if (operation.call.op !== "cas") continue;
      for (let it: Version | undefined = version; it !== undefined && !lost.has(it); it = it.next) lost.add(it);
    } else if (firstEndOf(head) < operation.start) rank(step);
    else lastSteps.set(head, step);
  }
}

/** The initial state precedes everything. */
function firstEndOf(version: Version | undefined): number {
  if (version !== undefined && version.writer === undefined) return -Infinity;
  return version?.firstEnded === undefined ? Infinity : deadlineOf(version.firstEnded);
}

function startOf(step: Step | undefined): number {
  return step?.operation.start ?? -Infinity;
}

/** For a stale step that no single overwrite explains, as when two concurrent writes are read in turns. */
function evidence(
  { operation, version }: Step,
  rival: Step | undefined,
  { versions, steps }: Chains,
): (RegisterOperation | undefined)[] {
  const source = versions.get(seenBy(operation))?.writer;
  if (rival === undefined) return [source, version.next?.writer, version.next?.firstEnded];
  const ended = steps
    .filter((it) => it.version.head === version.head && deadlineOf(it.operation) < startOf(rival))
    .map((it) => it.operation);
  const earlier = ended.find((it) => it === source) ?? ended.at(-1);
  const { writer, proof, head, firstEnded } = rival.version;
  if (deadlineOf(rival.operation) < operation.start) return [source, earlier, writer, rival.operation];
  if (firstEndOf(rival.version) < operation.start) return [source, earlier, writer, rival.operation, firstEnded];
  return [source, earlier, head?.firstEnded, rival.operation, rival.operation.outcome === "ok" ? undefined : proof];
}

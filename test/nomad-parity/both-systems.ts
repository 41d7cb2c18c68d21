// Steppe and Nomad, started once for a file, and the tests that play on both. The tests mostly wait, so they are
// concurrent: five at a time, which is vitest's default.
import { SEED } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, type TestContext, test } from "vitest";
import { compare, problemsOf } from "./compare.ts";
import { EVIDENCE } from "./differences.ts";
import { drawJob, drawJobWithAgentRestarts } from "./generator/draw-job.ts";
import { jobText } from "./generator/job-text.ts";
import type { JobPlan } from "./generator/plan.ts";
import { Player } from "./generator/player.ts";
import { play, type Scenario } from "./scenario.ts";
import { compareSequence, type Result, remainder, shortestDifference } from "./sequences/compare.ts";
import { type Call, drawSequence } from "./sequences/draw.ts";
import { Player as SequencePlayer } from "./sequences/play.ts";
import { type System, startNomad, startSteppe } from "./systems.ts";

/** A sequence mostly waits. */
const SEQUENCES_AT_ONCE = 40;
/** Of the calls drawn. README.md has the measured share. */
const UNCOMPARED_SHARE_MAX = 0.03;

let systems: System[];

export function useBothSystems(): void {
  let starting: Promise<System>[] = [];
  beforeAll(async () => {
    starting = [startSteppe(), startNomad()];
    systems = await Promise.all(starting);
  });

  afterAll(async () => {
    const results = await Promise.allSettled(starting);
    await Promise.all(results.map((it) => it.status === "fulfilled" && it.value.close()));
  });
}

export function testScenario(name: string, scenario: Scenario): void {
  test.concurrent(name, async () => {
    const problems = await problemsIn(name, scenario);
    if (problems.length > 0) expect.fail(`\n${problems.join("\n")}`);
  });
}

export function testGeneratedJob(seed: number): void {
  // No dash before the number, which could be taken for a port.
  test.concurrent(`generated job ${seed}`, ({ task }) => playJob(drawJob(seed), `seed${seed}`, task));
}

/** Not concurrent, because all jobs share the node agents. */
export function testAgentRestarts(seed: number): void {
  test(`agent restarts ${seed}`, ({ task }) => playJob(drawJobWithAgentRestarts(seed), `restarts${seed}`, task));
}

/** One test for all seeds, and not concurrent, because garbage collection affects every job of the region. */
export function testSequences(seeds: readonly number[]): void {
  test(`sequences of calls, ${seeds.length} from seed ${seeds[0]}`, async ({ annotate }) => {
    const [steppe, nomad] = systems.map((it) => new SequencePlayer(it)) as [SequencePlayer, SequencePlayer];
    const waiting = [...seeds];
    const played: { seed: number; calls: readonly Call[]; result: Result }[] = [];
    let uncompared = 0;
    const playNext = async () => {
      for (let seed = waiting.shift(); seed !== undefined; seed = waiting.shift()) {
        for (let calls = drawSequence(seed); calls.length > 0; ) {
          const result = await compareSequence(calls, { steppe, nomad }).catch((cause) => {
            waiting.length = 0;
            throw new Error(`sequence ${seed} could not be played`, { cause });
          });
          played.push({ seed, calls, result });
          if (result.kind === "different") waiting.length = 0;
          const rest = remainder(calls, result);
          uncompared += calls.slice(result.agreed).filter((it) => !rest.includes(it)).length;
          calls = rest;
        }
      }
    };
    const plays = Array.from({ length: SEQUENCES_AT_ONCE }, playNext);
    // No play may outlast the test, or its collections would disturb the next one.
    await Promise.allSettled(plays);
    await Promise.all(plays);
    const different = played.filter(({ result }) => result.kind === "different");
    const [first] = different.sort((a, b) => a.result.agreed - b.result.agreed);
    if (first !== undefined) {
      const text = await shortestDifference(first.calls, first.result, { steppe, nomad });
      expect.fail(
        `\nThe sequences ${different.map((it) => it.seed)} differ. Sequence ${first.seed} shrinks to:\n${text}`,
      );
    }
    const drawn = seeds.reduce((sum, it) => sum + drawSequence(it).length, 0);
    const listed = played.flatMap(({ result }) => (result.kind === "listed" ? result.subject : []));
    await annotate(
      `${uncompared} of ${drawn} calls are not compared with Nomad, at ${listed.length} listed differences`,
    );
    expect(uncompared / drawn, `too many sequences part at: ${listed.join("; ")}`).toBeLessThan(UNCOMPARED_SHARE_MAX);
  });
}

async function playJob(job: JobPlan, name: string, task: TestContext["task"]): Promise<void> {
  const problems = await problemsIn(name, (s) => new Player(s, job).play()).catch((error) => [`${error}`]);
  if (problems.length === 0) return;
  const files = job.releases.map((release) => jobText(job, release, "/tmp/records"));
  const dispatch = job.dispatch ? [`Dispatched with ${JSON.stringify(job.dispatch)}`] : [];
  const restarts = job.agentRestarts ? [`Agent restarts: ${JSON.stringify(job.agentRestarts)}`] : [];
  const replay = `To replay: STEPPE_SEED=${SEED} scripts/isolated.sh npx vitest run ${task.file.name} -t '${task.name}$'`;
  expect.fail(["", ...problems, "", ...files, ...dispatch, ...restarts, replay].join("\n"));
}

async function problemsIn(name: string, scenario: Scenario): Promise<string[]> {
  const [steppe, nomad] = await Promise.all(systems.map((system) => play(name, scenario, system)));
  expect(nomad, "a scenario must observe something").not.toEqual({});
  return problemsOf(name, compare(name, steppe, nomad), EVIDENCE);
}

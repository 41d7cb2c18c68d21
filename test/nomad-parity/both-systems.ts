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
import { compareSequence, type Result, shortestDifference } from "./sequences/compare.ts";
import { drawSequence } from "./sequences/draw.ts";
import { Player as SequencePlayer } from "./sequences/play.ts";
import { type System, startNomad, startSteppe } from "./systems.ts";

/** A sequence mostly waits. */
const SEQUENCES_AT_ONCE = 40;
/** The listed differences must leave most calls to compare. */
const AGREED_SHARE_MIN = 0.7;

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
    const results = new Map<number, Result>();
    const playNext = async () => {
      for (let seed = waiting.shift(); seed !== undefined; seed = waiting.shift()) {
        const result = await compareSequence(drawSequence(seed), { steppe, nomad }).catch((cause) => {
          waiting.length = 0;
          throw new Error(`sequence ${seed} could not be played`, { cause });
        });
        results.set(seed, result);
        if (result.kind === "different") waiting.length = 0;
      }
    };
    const plays = Array.from({ length: SEQUENCES_AT_ONCE }, playNext);
    // No play may outlast the test, or its collections would disturb the next one.
    await Promise.allSettled(plays);
    await Promise.all(plays);
    const different = [...results].filter(([, { kind }]) => kind === "different");
    const [seed, shortest] = different.sort(([, a], [, b]) => a.agreed - b.agreed)[0] ?? [];
    if (seed !== undefined && shortest !== undefined) {
      const text = await shortestDifference(drawSequence(seed), shortest, { steppe, nomad });
      expect.fail(`\nThe sequences ${different.map(([it]) => it)} differ. Sequence ${seed} shrinks to:\n${text}`);
    }
    const agreed = [...results.values()].reduce((sum, it) => sum + it.agreed, 0);
    const drawn = seeds.reduce((sum, it) => sum + drawSequence(it).length, 0);
    const listed = [...results.values()].flatMap((it) => (it.kind === "listed" ? it.subject : []));
    await annotate(
      `${agreed} of ${drawn} calls agree or are skipped; ${listed.length} sequences end at a listed difference`,
    );
    expect(agreed / drawn, `too many sequences end at: ${listed.join("; ")}`).toBeGreaterThan(AGREED_SHARE_MIN);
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

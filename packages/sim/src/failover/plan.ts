// The regions, job, faults and operator commands of a failover run, drawn from its seed.

import { COMPARED_MS, REGION_NAMES, shuffled } from "../faults/episodes.ts";
import { type SeededRandom, seededRandom } from "../kernel/random.ts";
import type { Plan } from "../run.ts";
import { JOB_COMMANDS } from "./commands.ts";
import {
  AFTER_UPDATE,
  EPISODE_NAMES,
  EPISODES,
  type Episode,
  type EpisodeName,
  NEEDS,
  NO_FAILOVER,
} from "./episodes.ts";
import { JOB_ID, type Settings, type Spec, TASK_CPU } from "./job.ts";
import type { Command, JobCommandName } from "./operator.ts";

export interface Scenario extends Settings {
  /** The spec of the first registration. */
  readonly spec: Spec;
  readonly commands: readonly Command[];
}

/** Restricts a plan to one episode, with no random additions. `regions` defaults to 3. */
export interface Only {
  readonly episode: EpisodeName;
  readonly regions?: number;
  readonly settings?: Partial<Settings>;
}

/**
 * When the first scripted faults and commands begin. By then the job runs everywhere, even if five regions deploy one
 * after another.
 */
export const BEGIN_MS = 35_000;

/** Plans a run around one episode. Consecutive seeds cycle through them. */
export function failoverPlanOf(seed: number, only?: Only): Plan {
  const random = seededRandom(`failover plan ${seed}`);
  const episode = only?.episode ?? (EPISODE_NAMES[seed % EPISODE_NAMES.length] as EpisodeName);
  const isCompared = episode in AFTER_UPDATE;
  const isAlone = only !== undefined || isCompared;
  const names = REGION_NAMES.slice(0, isAlone ? (only?.regions ?? 3) : random.pick([3, 3, 4, 5]));
  const regions = names.map((name) => ({
    name,
    servers: random.pick([1, 1, 2]),
    workers: 0,
    nodes: random.pick([1, 2]),
  }));
  const drawn = drawSettings(names, random);
  const settings: Settings = {
    ...drawn,
    ...(only === undefined && drawKind(random.child("kind"))),
    // These episodes are compared with a run that lacks their job update (the `same end` check). That needs
    // deployments: without them, no update ever fails, is held back or is rejected.
    ...(isCompared && { progressDeadlineMs: 20_000, rollout: drawn.rollout === "at once" ? "rolling" : drawn.rollout }),
    ...NEEDS[episode],
    ...only?.settings,
  };
  const counts = Object.fromEntries(names.map((name) => [name, 1 + random.below(3)]));
  const groups = !only && random.chance(0.25) ? [JOB_ID, "side"] : [JOB_ID];
  const spec = { revision: 0, flaw: "", groups, counts, failbackMs: random.pick([10_000, 15_000]) } as const;
  const draw = (name: EpisodeName, atMs: number) =>
    EPISODES[name](shuffled(regions, random), { atMs, forMs: 45_000 + random.below(20_000) }, random);
  const events: ReturnType<Episode> = draw(episode, BEGIN_MS);
  const meanwhile = () => BEGIN_MS + random.below(40_000);
  if (!isAlone) {
    if (random.chance(0.5))
      events.push(...draw(random.pick(EPISODE_NAMES.filter((it) => !(it in AFTER_UPDATE))), meanwhile()));
    for (let n = random.below(4); n > 0; n--) {
      const kind = random.pick(Object.keys(JOB_COMMANDS) as JobCommandName[]);
      events.push({ kind, region: random.pick(names), atMs: meanwhile() });
    }
    for (let n = random.below(3); n > 0; n--) {
      const machine = `${random.pick(names)}-leader`;
      events.push({ kind: "crash", machine, atMs: meanwhile(), forMs: 500 + random.below(5000) });
    }
    // Only the operator's responses are lost: for the checks, a link between regions either works or is cut.
    const lost = { kind: "lost-responses", share: 0.3, onlyToClients: true, atMs: BEGIN_MS, forMs: 40_000 } as const;
    if (random.child("lost responses").chance(0.5)) events.push(...names.map((region) => ({ ...lost, region })));
  }
  events.sort((a, b) => a.atMs - b.atMs);
  const failover = { ...settings, spec, commands: events.flatMap((it) => ("forMs" in it ? [] : it)) };
  return {
    seed,
    world: {
      seed,
      regions,
      tasks: "played",
      // At three instances per node, some regions cannot fit their share of a lost region's instances. Nodes are larger
      // if a canary needs a slot, if the run is compared with a run without its job update, or if there are two groups,
      // because the checks do not divide a region's capacity among groups.
      nodeCpu:
        TASK_CPU *
        (mayHaveSideGroup(failover) ? 48 : settings.rollout === "canary" || isCompared ? 16 : random.pick([3, 16])),
      server: {
        snapshotEntries: random.pick([40, 100_000]),
        numSchedulers: 1,
        // Only with a journal does a simulated server have a disk, on which it remembers the known regions.
        durability: "journal",
        // The production default: after a change of leader, a dead node stays `ready` for five minutes.
        failoverHeartbeatTtlMs: 300_000,
      },
      skewMs: random.pick([0, 50, 5000]),
      drift: random.pick([0, 0.001]),
    },
    calmMs: Math.max(
      isCompared ? BEGIN_MS + COMPARED_MS : 0,
      ...events.map((it) => it.atMs + ("forMs" in it ? it.forMs : 0)),
    ),
    faults: events.filter((it) => "forMs" in it),
    failover,
  };
}

export function mayHaveSideGroup({ spec, commands }: Scenario): boolean {
  return spec.groups.length > 1 || commands.some(({ kind }) => kind === "add or remove a group");
}

function drawKind(random: SeededRandom): Partial<Settings> {
  return { onFailure: random.pick(["", "", "fail_all", "fail_local"]), ...(random.chance(0.15) && NO_FAILOVER) };
}

function drawSettings(names: readonly string[], random: SeededRandom): Settings {
  return {
    standby: random.chance(0.3) ? random.pick(names) : undefined,
    afterMs: random.pick([5000, 10_000]),
    movesUnhealthy: random.chance(0.4),
    rollout: random.pick(["at once", "rolling", "rolling", "in turn", "in turn", "canary"]),
    minHealthyMs: random.pick([1000, 3000]),
    givesUp: random.chance(0.4),
    autoReverts: random.child("auto_revert").chance(0.3),
  };
}

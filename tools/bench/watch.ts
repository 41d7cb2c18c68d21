// From a save to the new code's first log line in each of three regions, under `steppe job run -watch`.
import { Cluster } from "@steppe/cluster";
import { ContainerCluster } from "@steppe/cluster/testing";
import { WatchedProject } from "../../test/cli/watched-project.ts";
import { buildImages, findEngine } from "../../test/docker/engine.ts";
import { docker, IMAGE } from "../../test/docker/sleepers.ts";
import { importSmallImage } from "../../test/docker/small-image.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario, Spread } from "./scenario.ts";

const REGIONS = ["us", "eu", "ap"];
const LIMIT_MS = 2_000;
const HEALTHY_MS = 1_000;
const APP = "steppe-test/watched:dev";

interface Case {
  readonly driver: "raw_exec" | "docker";
  /** The regions take turns, so each waits for the health of those before it. */
  readonly takesTurns?: boolean;
  /** The save ends a deploy whose task keeps failing. */
  readonly isStuck?: boolean;
}

const CASES: readonly Case[] = (["raw_exec", "docker"] as const).flatMap((driver) => [
  { driver },
  { driver, takesTurns: true },
  { driver, isStuck: true },
]);

export const watch: Scenario = {
  name: "watch",
  summary: "from a save to the new code's first log line in three regions; fails above 2 s (needs Docker)",
  async run() {
    process.env.DOCKER_HOST = findEngine();
    importSmallImage(IMAGE);
    buildImages();
    const options = { regions: REGIONS, logFolder: false } as const;
    const starts = {
      processes: () => Cluster.start(options),
      containers: () => ContainerCluster.start({ ...options, dockerJobs: true }),
    };
    const rows: [...string[], Spread, Spread, Spread, Spread][] = [];
    for (const [backend, start] of Object.entries(starts)) {
      const cluster = await start();
      try {
        // In containers, a raw_exec task cannot read the host's files.
        for (const it of CASES.filter(({ driver }) => backend === "processes" || driver === "docker")) {
          const { us, eu, ap, last } = await measure(`watched-${rows.length}`, cluster.region("us").http, it);
          const when = it.takesTurns ? "regions in turn" : it.isStuck ? "after broken code" : "regions at once";
          rows.push([backend, it.driver, when, us, eu, ap, last]);
        }
      } finally {
        await cluster.close();
      }
    }
    docker("rmi", "--force", APP, IMAGE);
    return [
      {
        title: "From a save to the first log line, less the build and the health waits, ms",
        columns: ["cluster", "driver", "rollout", ...REGIONS, "last"],
        rows,
        hasFailed: rows.some((row) => (row.at(-1) as Spread).max > LIMIT_MS),
      },
    ];
  },
};

async function measure(id: string, address: string, { driver, takesTurns, isStuck }: Case) {
  await using project = new WatchedProject(id, address, {
    regions: REGIONS,
    maxParallel: takesTurns ? 1 : 0,
    update: `min_healthy_time = "${HEALTHY_MS}ms"`,
    ...(driver === "docker" && { image: APP }),
  });
  const build = driver === "docker" ? project.imageBuild(IMAGE) : "true";
  await project.watch("-build", `echo build begins; ${build}; echo build ends`);
  const timeOf = (pattern: string, count?: number) => project.printed(pattern, count).then(() => performance.now());
  let builds = 1;
  return await rounds(ROUNDS, async (round) => {
    await project.printed("Waiting for changes", round + 1);
    if (isStuck) {
      builds++;
      project.saveScript(`broken ${round}`, "exit 1");
      await project.logged(`broken ${round}`);
    }
    builds++;
    const savedAt = performance.now();
    project.saveScript(`round ${round}`);
    const [begun, ended, ...lines] = await Promise.all([
      timeOf("^build begins", builds),
      timeOf("^build ends", builds),
      ...REGIONS.map((region) => timeOf(`round ${round} in ${region}`)),
    ]);
    const times = lines.map((at, turn) => at - savedAt - (ended - begun) - (takesTurns ? turn * HEALTHY_MS : 0));
    const [us = 0, eu = 0, ap = 0] = times;
    return { us, eu, ap, last: Math.max(...times) };
  });
}

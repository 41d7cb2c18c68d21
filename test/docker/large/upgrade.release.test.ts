// A rolling upgrade under load: three regions on the image of a release, whose servers, workers and node agents
// are replaced one by one by those of this checkout. In clear text, since older versions know no TLS.
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { RELEASES, releaseCheckout } from "../../upgrade/releases.ts";
import { buildImages, findEngine, ROOT } from "../engine.ts";
import { jobOperations } from "./load.ts";
import { describeScenario, HISTORY_CHECK, runScenario, type ScenarioResult } from "./run-scenario.ts";
import { type Scenario, serves } from "./scenarios.ts";
import { sharedIndexes } from "./shared-index.ts";
import { REGIONS, startRegions } from "./three-regions.ts";

/** Builds `steppe:previous` by the release's own script, on the base images of `buildImages`. */
function buildPreviousImage(release: string): void {
  const script = join(releaseCheckout(release), "deploy/local-base/build.sh");
  execFileSync("sh", [script, "previous"], {
    env: { ...process.env, BASES: "keep" },
    stdio: ["ignore", "ignore", "pipe"],
  });
}

function upgradeFrom(release: string): Scenario {
  return {
    name: `rolling upgrade from ${release}`,
    holdMs: 3_000,
    targets: [],
    async inject(cluster, region) {
      for (const part of [...region.servers, ...region.workers, ...region.clients]) {
        await cluster.part(part.id).replaceImage("steppe:dev");
        if (part.role === "server") await serves(cluster, part);
      }
      return {
        what: `replaced the servers, workers and node agents of ${region.name}, one by one`,
        heal: async () => undefined,
      };
    },
  };
}

/** Whether the history's only flaw is the shared indexes of releases before 0227e0e. Later ones have no excuse. */
function isExcused(release: string, { history, violations }: ScenarioResult): boolean {
  const isOlder = spawnSync("git", ["-C", ROOT, "merge-base", "--is-ancestor", "0227e0e", release]).status === 1;
  if (!isOlder || violations.some(({ kind }) => kind !== "not linearizable")) return false;
  const { shared, explained } = sharedIndexes(jobOperations(history));
  return shared.length > 0 && explained;
}

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
});

/** test/upgrade/upgrade.release.test.ts upgrades from every release, on processes. */
const OLDEST_AND_NEWEST = RELEASES.toSpliced(1, RELEASES.length - 2);

test.each(OLDEST_AND_NEWEST)("a rolling upgrade of 3 regions from %s loses and doubles nothing", async (release) => {
  buildPreviousImage(release);
  await using cluster = await startRegions("usual", { image: "steppe:previous", tls: false });
  for (const region of REGIONS) {
    // Older releases may not support dispatch.
    const outcome = await runScenario(cluster, upgradeFrom(release), region, { dispatches: false });
    process.stdout.write(describeScenario(outcome));

    const { expectations, verdict } = outcome.result;
    const excused = isExcused(release, outcome);
    const violated = expectations.filter(
      ({ status, name }) => status === "violated" && !(excused && name.endsWith(HISTORY_CHECK)),
    );
    expect(violated, region).toEqual([]);
    expect(verdict, region).not.toBe("error");
  }
});

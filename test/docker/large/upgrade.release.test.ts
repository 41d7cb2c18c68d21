// A rolling upgrade under load: three regions on the image of the last release, whose servers, workers and node agents
// are replaced one by one by those of this checkout. In clear text.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { PREVIOUS, releaseCheckout } from "../../upgrade/releases.ts";
import { buildImages, findEngine } from "../engine.ts";
import { describeScenario, runScenario } from "./run-scenario.ts";
import { type Scenario, serves } from "./scenarios.ts";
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
        await cluster.process(part.id).replaceImage("steppe:dev");
        if (part.role === "server") await serves(cluster, part);
      }
      return {
        what: `replaced the servers, workers and node agents of ${region.name}, one by one`,
        heal: async () => undefined,
      };
    },
  };
}

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
});

/** test/upgrade/upgrade.release.test.ts upgrades from every release, on processes. */
test.each([PREVIOUS])("a rolling upgrade of 3 regions from %s loses and doubles nothing", async (release) => {
  buildPreviousImage(release);
  await using cluster = await startRegions("usual", { image: "steppe:previous", tls: false });
  for (const region of REGIONS) {
    const outcome = await runScenario(cluster, upgradeFrom(release), region);
    process.stdout.write(describeScenario(outcome));

    const { expectations, verdict } = outcome.result;
    const violated = expectations.filter(({ status }) => status === "violated");
    expect(violated, region).toEqual([]);
    expect(verdict, region).not.toBe("error");
  }
});

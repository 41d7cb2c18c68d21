// npm run test:upgrade.
//
// A rolling upgrade under load: three regions of images built from COMMIT, whose servers, workers and node agents
// are replaced one by one by those of this checkout. In clear text, since older versions know no TLS.
import { execFileSync, spawnSync } from "node:child_process";
import { parseArgs } from "node:util";
import { buildImages, findEngine, ROOT } from "../engine.ts";
import { jobOperations } from "./load.ts";
import { describeScenario, HISTORY_CHECK, runScenario } from "./run-scenario.ts";
import { type Scenario, serves } from "./scenarios.ts";
import { sharedIndexes } from "./shared-index.ts";
import { REGIONS, startRegions } from "./three-regions.ts";

const HELP = `Usage: npm run test:upgrade -- [options]

Upgrades regions under load, container by container, from images of a commit to images of this checkout.
Exits with 1 when a checker finds a violation.

Options:
  --from COMMIT      what to begin with (default 5c748c9)
  --region NAME      upgrade this one alone
  --shape usual|ha   how many of each part a region has (default usual)
  --keep             take the images that are there
  --help             this text
`;

const { values } = parseArgs({
  options: {
    help: { type: "boolean", default: false },
    from: { type: "string", default: "5c748c9" },
    shape: { type: "string", default: "usual" },
    /** Upgrades this one alone. */
    region: { type: "string", default: "" },
    /** Takes the images that are there. */
    keep: { type: "boolean", default: false },
  },
});

function upgradeTo(image: string): Scenario {
  return {
    name: `rolling upgrade from ${values.from}`,
    holdMs: 3_000,
    targets: [],
    async inject(cluster, region) {
      for (const part of [...region.servers, ...region.workers, ...region.clients]) {
        await cluster.part(part.id).replaceImage(image);
        if (part.role === "server") await serves(cluster, part);
      }
      return {
        what: `replaced the servers, workers and node agents of ${region.name}, one by one`,
        heal: async () => undefined,
      };
    },
  };
}

if (values.help) {
  process.stdout.write(HELP);
  process.exit();
}
process.env.DOCKER_HOST = findEngine();
if (!values.keep) {
  buildImages("dev", true);
  execFileSync("sh", [`${ROOT}/deploy/local-base/previous.sh`, values.from], {
    stdio: ["ignore", "ignore", "inherit"],
  });
}
await using cluster = await startRegions(values.shape, { image: "steppe:previous", tls: false });
for (const region of REGIONS.filter((it) => values.region === "" || it === values.region)) {
  // Versions to upgrade from may know no dispatches.
  const outcome = await runScenario(cluster, upgradeTo("steppe:dev"), region, { dispatches: false });
  process.stdout.write(describeScenario(outcome));
  const { shared, explained } = sharedIndexes(jobOperations(outcome.history));
  if (shared.length > 0) {
    const at = shared.map(
      (group) => `${((Math.max(...group.map(({ end = 0 }) => end)) - outcome.fault.start) / 1000).toFixed(1)} s`,
    );
    process.stdout.write(
      `   ${shared.length} times registrations of one job got one index, at ${at.join(", ")}: ${JSON.stringify(shared[0])}\n` +
        `   with that allowed, as versions before 0227e0e did, the history is ${explained ? "linearizable" : "not linearizable either"}\n`,
    );
  }
  // Of versions from 0227e0e on nothing is excused.
  const hasNoOtherViolation = outcome.violations.every(({ kind }) => kind === "not linearizable");
  const excused = explained && shared.length > 0 && hasNoOtherViolation && sharesIndexes(values.from);
  const { expectations, verdict } = outcome.result;
  const violated = expectations.filter(
    ({ status, name }) => status === "violated" && !(excused && name.endsWith(HISTORY_CHECK)),
  );
  if (violated.length > 0 || verdict === "error") process.exitCode = 1;
}

/** Whether that commit is older than the one that gave each registration an entry of its own. */
function sharesIndexes(commit: string): boolean {
  const { status } = spawnSync("git", ["-C", ROOT, "merge-base", "--is-ancestor", "0227e0e", commit]);
  return status === 1;
}

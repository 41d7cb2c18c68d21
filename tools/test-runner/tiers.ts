// The steps of the gate and of the release tests. A file's suffix decides its tier, and its directory how it is started.
import { globSync } from "node:fs";
import { dirname } from "node:path";
import { EARLIER_RELEASES } from "../../test/upgrade/releases.ts";
import { recordedCosts } from "./costs.ts";
import { ROOT, type Step } from "./run-steps.ts";

export interface Tier {
  /** Of its vitest project, and in the suffix of its files. */
  readonly name: "gate" | "release";
  readonly command: string;
  /** conda-forge packages, beyond those that scripts/install-test-programs.sh always installs. */
  readonly programs: readonly string[];
  /** The releases that its tests upgrade from. */
  readonly releases: readonly string[];
}

const POSTGRES = "postgresql=18:initdb,postgres,pg_basebackup,psql";

export const GATE: Tier = {
  name: "gate",
  command: ".ci/run",
  programs: [POSTGRES, "otel-tui=0.7.1", "grpcurl"],
  releases: EARLIER_RELEASES.slice(-2),
};

export const RELEASE: Tier = {
  name: "release",
  command: "npm run test:release --",
  programs: ["traefik=3.7.1", "etcd=3.4.16:etcd,etcdctl", POSTGRES, "pytest", "go-nocgo:go", "actionlint"],
  releases: EARLIER_RELEASES,
};

const PACKAGES = "packages/";
const SIMULATOR = `${PACKAGES}sim/`;
const INSTALLS = "test/install/";
const DOCKER = "test/docker/";
/** Over half of the tests of Docker, which would otherwise be by far the longest step. */
const COMPOSE = `${DOCKER}compose-`;
const MANY_CONTAINERS = "test/docker/large";
/** These need every processor: dozens of containers, trials that run side by side, and examples' limits of 1 or 2 s. */
const ALONE = [
  MANY_CONTAINERS,
  "test/chaos/pair/shared-file.release.test.ts",
  "test/failover/regional-failover.release.test.ts",
  "test/install/released-examples.release.test.ts",
];
/** Single files that take many minutes. */
const LONG = /^test\/(upgrade\/.*|servers\/self-repair)\.release\./;
/** The gate's files that need a process of their own: they follow a new user, install packages, or mock Node's modules. */
const UNSHARED = /^(test\/(manual|install)|packages\/runtime\/src\/nats-binary)\//;
/**
 * Go's idle threads spin, and its short processes, of which Docker starts several for each container, collect garbage
 * that their exit would free. Containers do not inherit this, and the manual's tests keep a new user's defaults.
 */
const CHEAPER_GO = "GOMAXPROCS=1 GOGC=400";
const ISOLATED = "scripts/isolated.sh";
/** As a machine that has a network. The command fails if it uses any address but loopback. */
const ON_LOOPBACK = `${ISOLATED} test/support/loopback-only.sh`;

/** What `.ci/run` does besides its files. */
export const CHECKS: readonly Step[] = [
  { command: "npm run lint", replay: "npm run lint", isBackground: true },
  {
    // As on macOS, the temporary directory is behind a link.
    command: `ln -s . "$TMPDIR/link"; TMPDIR="$TMPDIR/link" ${ON_LOOPBACK} npm test --no-update-notifier`,
    replay: "npm test",
    isAlone: true,
  },
];

/** The tier's files whose paths start with one of `prefixes`, or all of them. */
export function filesOf({ name }: Tier, prefixes: readonly string[]): string[] {
  const files = globSync(`{packages/*/src,test}/**/*.${name}.test.ts`, { cwd: ROOT }).sort();
  return files.filter((file) => prefixes.length === 0 || prefixes.some((prefix) => file.startsWith(prefix)));
}

/** Tests have no network, so what the files need is installed first. `project` is an empty directory. */
export function preparation({ programs, releases }: Tier, files: readonly string[], project: string): Step[] {
  const has = (directory: string) => files.some((file) => file.startsWith(directory));
  return [
    ["scripts/install-test-programs.sh", ...programs].join(" "),
    (has("test/upgrade/") || has(MANY_CONTAINERS)) && `node test/upgrade/releases.ts ${releases.join(" ")}`,
    // Outside the checkout, the package cannot use anything that was not packed.
    (has("test/manual/") || has(INSTALLS)) &&
      `cd ${project}; npm pack --silent ${ROOT}; npm install --silent --prefix . ./steppe-*.tgz`,
  ]
    .filter((command) => command !== false)
    .map((command) => ({
      command,
      replay: command.replace(project, '"$(mktemp -d)"').replace(ROOT, '"$OLDPWD"'),
      isAlone: true,
    }));
}

export function testSteps(tier: Tier, files: readonly string[], project: string): Step[] {
  const costs = recordedCosts();
  // A process for each file would load and compile the same modules again, for about 2 s of CPU time.
  const vitest = `vitest run --project ${tier.name} --maxWorkers=1${tier === GATE ? " --no-isolate" : ""}`;
  const steps = [...Map.groupBy(files, (file) => stepPathOf(tier, file))].map(([path, group]) => {
    const replay = `${tier.command} ${path}`;
    return {
      command: `${wrapperOf(path, project)} ${vitest} ${group.join(" ")}`,
      replay,
      isAlone: ALONE.includes(path),
      isBackground: path === SIMULATOR,
      length: costs[replay]?.seconds ?? group.length + Number(LONG.test(path)),
    };
  });
  // The longest steps start first, so that none ends long after the others.
  return steps.sort((a, b) => Number(b.isAlone) - Number(a.isAlone) || b.length - a.length);
}

/**
 * Starts the background steps early, to use the idle time of the other steps: after the programs are installed, and after
 * the many containers, to which a low priority does not yield.
 */
export function withBackgroundEarly(steps: readonly Step[]): Step[] {
  const background = steps.filter(({ isBackground }) => isBackground);
  const others = steps.filter(({ isBackground }) => !isBackground);
  const containers = others.findIndex(({ replay }) => replay.includes(MANY_CONTAINERS));
  return others.toSpliced(Math.max(containers, 0) + 1, 0, ...background);
}

/**
 * In the gate, each directory of test/ is a step, and the packages are one. In the release tests each file is, except for the
 * simulations, the files that share an engine's images, and the installs: those hardly wait, so in one lane they use
 * the processors while the other lanes wait.
 */
function stepPathOf(tier: Tier, file: string): string {
  if (file.startsWith(SIMULATOR)) return SIMULATOR;
  if (tier === GATE) {
    if (UNSHARED.test(file)) return file;
    return [COMPOSE, PACKAGES].find((it) => file.startsWith(it)) ?? `${file.split("/", 2).join("/")}/`;
  }
  if (file.startsWith(INSTALLS) && !ALONE.includes(file)) return INSTALLS;
  return file.startsWith(DOCKER) ? dirname(file) : file;
}

function wrapperOf(path: string, project: string): string {
  // These tests download packages, and isolate what they start themselves.
  if (path.startsWith(INSTALLS)) return `STEPPE_TARBALL=$(echo ${project}/steppe-*.tgz)`;
  if (path.startsWith("test/manual/")) return `STEPPE_PACKAGE=${project}/node_modules/steppe ${ON_LOOPBACK}`;
  return `${CHEAPER_GO} ${ISOLATED}`;
}

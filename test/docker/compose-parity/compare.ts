// Runs a project under Compose and as Steppe's copy, and lists the differences that Steppe did not warn about.
import { join } from "node:path";
import { ContainerCluster } from "@steppe/cluster";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { Containers } from "./containers.ts";
import { isStated } from "./excuses.ts";
import { describe, differences, type Facts } from "./facts.ts";
import { observeInside, observeWrites, visibleWrites, writableSources } from "./observe-inside.ts";
import { observeNetwork, observeReach } from "./observe-network.ts";
import { observePorts } from "./observe-ports.ts";
import { isAtOrBelow, Original, REGIONS, run, type Trial } from "./project.ts";

export interface Outcome {
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
  /** How many facts were compared, and how many of them differ as a warning states. */
  readonly compared: number;
  readonly stated: number;
}

/** A probe that is broken sees nothing in both runs, and so would find no difference. */
const ALWAYS_SEEN = ["env", "process", "limit", "mount", "file", "content", "writes", "sees", "dns", "libc", "reaches"];
const OF_NETWORK = /^\S+ (interfaces|route|address|dns|libc|reaches|publishes)\b/;

/** Rejects if Compose itself cannot run the project. Writes next to the directory too. */
export async function compareWithCompose(directory: string, trial: Trial): Promise<Outcome> {
  await using cleanup = new AsyncDisposableStack();
  const pristine = `${directory}.pristine`;
  await run("cp", ["-a", directory, pristine]);
  const original = await Original.read(directory, trial.options.composeProfiles);
  const { config } = original;
  cleanup.defer(() => original.remove());
  const originals = cleanup.use(await Containers.inspect(config, await original.up()));
  const expected = await observe(originals, directory);
  const unseen = ALWAYS_SEEN.filter((topic) => ![...expected.keys()].some((key) => key.includes(` ${topic} `)));
  if (unseen.length > 0) throw new Error(`the observer saw no ${unseen.join(", ")} under Compose`);
  if (!trial.isBeside) {
    await original.down();
    removeTreeSync(directory);
    await run("mv", [pristine, directory]);
  }

  const chosen = chosenMounts(originals, directory, trial);
  const isProtected = (file: string) => {
    const mode = [...chosen].find(([path]) => isAtOrBelow(file, path))?.[1];
    return mode !== "shared";
  };
  const protectedFiles = async () => new Map([...(await filesIn(directory))].filter(([file]) => isProtected(file)));
  const usersFiles = await protectedFiles();
  const cluster = await startCopy(directory, trial).catch((error: Error) => error);
  if (cluster instanceof Error)
    return { problems: [`the copy does not start: ${cluster.message}`], warnings: [], compared: 0, stated: 0 };
  cleanup.use(cluster);
  const { warnings } = cluster;
  const names = (await cluster.composeContainers()).map(({ name }) => name);
  const copies = cleanup.use(await Containers.inspect(config, names));

  const problems: string[] = [];
  const check = (when: string, expected: Facts, actual: Facts) =>
    problems.push(...differences(expected, actual).map((it) => `${when}, ${describe(it)}`));
  const actual = await observe(copies, directory, async () => {
    check("in the user's files", usersFiles, await protectedFiles());
    if (!trial.isBeside) return;
    const [writes, reach] = await Promise.all([visibleWrites(originals), observeReach(copies, originals)]);
    check("in the original", new Map(), writes);
    check("towards the original", new Map(), reach);
  });
  const all = differences(expected, actual);
  const unstated = all.filter((it) => !isStated(it, { config, trial, warnings, chosen }));
  problems.push(...unstated.map(describe));

  const { id } = await cluster.apply(`partition ${trial.partitioned}`);
  check("during the partition", reachDuringPartition(actual, copies, trial), await observeReach(copies));
  await cluster.undo(id);
  const healed = new Map([...(await observeNetwork(copies)), ...(await observePorts(copies))]);
  check("after the partition", new Map([...actual].filter(([key]) => OF_NETWORK.test(key))), healed);
  return { problems, warnings, compared: expected.size, stated: all.length - unstated.length };
}

/** `whileWritten` is called while the containers' mounts have the observer's writes. */
export async function observe(containers: Containers, directory: string, whileWritten?: () => Promise<void>) {
  const [inside, ports] = await Promise.all([observeInside(containers), observePorts(containers)]);
  const network = await observeNetwork(containers);
  return new Map([...inside, ...ports, ...network, ...(await observeWrites(containers, directory, whileWritten))]);
}

function startCopy(directory: string, { options, path }: Trial): Promise<ContainerCluster> {
  return ContainerCluster.start({
    regions: [...REGIONS],
    natsNodes: 0,
    clients: 0,
    tls: false,
    logFolder: false,
    folder: `${directory}.cluster`,
    compose: join(directory, path),
    ...options,
  });
}

function chosenMounts(originals: Containers, directory: string, { options }: Trial): Map<string, string> {
  const pathsOf = (name: string) =>
    name === "*"
      ? writableSources(originals)
      : [originals.config.volumes?.[name]?.driver_opts?.device ?? join(directory, name)];
  const choices = Object.entries(options.composeMounts ?? {});
  return new Map(choices.flatMap(([name, mode]) => pathsOf(name).map((path) => [path, mode] as const)));
}

/** The reachability expected under the partition. There are only two regions, so it separates any that differ. */
function reachDuringPartition(before: Facts, { all }: Containers, { regions }: Trial): Facts {
  const remaining = [...before].filter(([key, { service: target = "" }]) => {
    const [label, topic] = key.split(" ");
    const [from, to] = [regions[all.find((it) => it.label === label)?.service ?? ""], regions[target]];
    return topic === "reaches" && (from === undefined || to === undefined || from === to);
  });
  return new Map(remaining);
}

/** The files only: the engine creates the directory of a bind mount if it is missing. */
async function filesIn(directory: string): Promise<Facts> {
  const lines = await run("find", [directory, "-type", "f", "-printf", "%p\t%M %U:%G, %s bytes, changed at %T@\n"]);
  const entries = lines.split("\n").map((line) => line.split("\t"));
  return new Map(entries.map(([path = "", value = ""]) => [path, { value }]));
}

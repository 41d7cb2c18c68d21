// Early releases wrote no manifest (the list of the files that Steppe created), so their cluster directories are
// recognized by their contents.
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { defaultFolder, namesIn, readJson } from "../host/files.ts";
import { DAEMON_FILE, readDaemon } from "./daemon-file.ts";

const PROCESS = /^(nats|server|worker|client)-\d+$/;
const OF_CONTAINERS = /^(compose\.json|certificates|(us|eu|ap)-(nats|server|worker|client)-\d\.log)$/;

/** The paths that a release without manifests created in the directory; undefined if it is not a cluster directory. */
export function legacyEntries(folder: string): string[] | undefined {
  const names = namesIn(folder);
  const processes = names
    .filter((name) => isRegion(folder, name))
    .flatMap((region) =>
      namesIn(join(folder, region)).flatMap((name) => (PROCESS.test(name) ? [`${region}/${name}`] : [])),
    );
  const isDefault = folder === defaultFolder() && names.length > 0;
  const hasDaemon = readDaemon(folder) !== undefined;
  const hasContainers = JSON.stringify(readJson(join(folder, "compose.json")) ?? "").includes("STEPPE_LOCAL_CONFIG");
  if (!isDefault && processes.length === 0 && !(hasDaemon && hasContainers)) return undefined;
  return [
    ...processes,
    ...(isDefault || hasDaemon ? [DAEMON_FILE, "log"] : []),
    ...(isDefault || hasContainers ? names.filter((name) => OF_CONTAINERS.test(name)) : []),
  ];
}

/** Whether the directory holds anything besides these entries. */
export function hasOtherFiles(folder: string, entries: readonly string[]): boolean {
  const isOther = (path: string): boolean => {
    if (entries.includes(path)) return false;
    if (!entries.some((entry) => entry.startsWith(`${path}/`))) return true;
    return namesIn(join(folder, path)).some((name) => isOther(`${path}/${name}`));
  };
  return namesIn(folder).some(isOther);
}

/**
 * Whether `region/server-1` has a generated configuration that points at this directory. A copy that the user made
 * points elsewhere, and so counts as the user's files.
 */
function isRegion(folder: string, region: string): boolean {
  const server = join(folder, region, "server-1");
  const config = readJson<{ name: string; data_dir: string; ports: { rpc: number } }>(join(server, "agent.json"));
  if (config?.name !== `${region}-server-1` || config.ports?.rpc !== 0) return false;
  return [server, realpathSync(server)].some((path) => config.data_dir === join(path, "data"));
}

// Cluster directories of releases that wrote no manifest are recognized by their contents.
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { defaultFolder, namesIn, readJson } from "../host/files.ts";
import { DAEMON_FILE, readDaemon } from "./daemon-file.ts";

const PROCESS = /^(nats|server|worker|client)-\d+$/;
const OF_CONTAINERS = /^(compose\.json|certificates|(us|eu|ap)-(nats|server|worker|client)-\d\.log)$/;

/** What such a release created in the directory; undefined when it is not a cluster's. */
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

/** Its first server has the configuration that a cluster generates, for this very directory: a copy is the user's. */
function isRegion(folder: string, region: string): boolean {
  const server = join(folder, region, "server-1");
  const config = readJson<{ name: string; data_dir: string; ports: { rpc: number } }>(join(server, "agent.json"));
  if (config?.name !== `${region}-server-1` || config.ports?.rpc !== 0) return false;
  return [server, realpathSync(server)].some((path) => config.data_dir === join(path, "data"));
}

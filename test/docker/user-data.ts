// Checksums of everything that the user's own Compose project has, to show that a run changes none of it.
import { createHash } from "node:crypto";
import { lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { docker } from "./sleepers.ts";

/** Not the whole of `State`, which has the log of health checks, nor `ExecIDs`. */
const CONTAINER = `{{.Id}} {{.State.Status}} {{.State.StartedAt}} {{.State.FinishedAt}} {{json .Config}} {{json .HostConfig}}
{{json .NetworkSettings.Networks}}`;

/**
 * A checksum for each file below `folder`, and for each container, network and volume of the engine, with the volume's
 * files. Leaves out the objects of running clusters. The project's own services must not write meanwhile.
 */
export function userData(folder: string): Record<string, string> {
  const volumes = namesOf("volume", "ls", "--format={{.Name}}");
  const containers = namesOf("ps", "--all", "--format={{.Names}}");
  const networks = namesOf("network", "ls", "--format={{.Name}}").filter((it) => !/^(bridge|host|none)$/.test(it));
  const entries = [
    ...filesIn(folder),
    ...volumes.flatMap((name) => {
      const description = docker("volume", "inspect", name);
      return [[`volume ${name}`, description], ...filesIn(JSON.parse(description)[0].Mountpoint)];
    }),
    ...containers.map((it) => [`container ${it}`, docker("inspect", `--format=${CONTAINER}`, it) + layerOf(it)]),
    ...networks.map((it) => [`network ${it}`, docker("network", "inspect", it)]),
  ];
  return Object.fromEntries(
    entries.map(([name, text = ""]) => [name, createHash("sha256").update(text).digest("hex")]),
  );
}

function namesOf(...list: string[]): string[] {
  return docker(...list)
    .split("\n")
    .filter((it) => it !== "" && !/^steppe-[0-9a-f]{8}/.test(it));
}

/** The paths that the container has changed in its own files. Docker lists them in no fixed order. */
function layerOf(container: string): string {
  return docker("diff", container).split("\n").sort().join();
}

/** The owner, mode, time and content of the path and of everything below it. */
function filesIn(path: string): [name: string, text: string][] {
  const stats = lstatSync(path);
  const content = stats.isFile() ? readFileSync(path, "latin1") : stats.isSymbolicLink() ? readlinkSync(path) : "";
  const children = stats.isDirectory() ? readdirSync(path).flatMap((name) => filesIn(join(path, name))) : [];
  return [[`file ${path}`, `${stats.uid}:${stats.gid} ${stats.mode} ${stats.mtimeMs} ${content}`], ...children];
}

// Checksums of everything that the user's own Compose project has, to show that a run changes none of it.
import { createHash } from "node:crypto";
import { lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { inspectAll, type Kind, listNames } from "../../packages/cluster/src/host/docker.ts";
import { docker } from "./sleepers.ts";

/** What is read of a container, volume or network. */
interface Inspection {
  readonly Name: string;
  readonly Mountpoint: string;
  readonly Id: string;
  readonly State: { readonly Status: string; readonly StartedAt: string; readonly FinishedAt: string };
  readonly Config: object;
  readonly HostConfig: object;
  readonly NetworkSettings: { readonly Networks: object };
}

/**
 * A checksum for each file below `folder`, and for each container, network and volume of the engine, with the volume's
 * files. Leaves out the objects of running clusters. The project's own services must not write meanwhile.
 */
export async function userData(folder: string): Promise<Record<string, string>> {
  const networks = (await usersOwn("network")).filter(({ Name }) => !/^(bridge|host|none)$/.test(Name));
  const entries = [
    ...filesIn(folder),
    ...(await usersOwn("volume")).flatMap((it) => [
      [`volume ${it.Name}`, JSON.stringify(it)],
      ...filesIn(it.Mountpoint),
    ]),
    ...(await usersOwn("container")).map((it) => [`container ${it.Name}`, describeContainer(it)]),
    ...networks.map((it) => [`network ${it.Name}`, JSON.stringify(it)]),
  ];
  return Object.fromEntries(
    entries.map(([name, text = ""]) => [name, createHash("sha256").update(text).digest("hex")]),
  );
}

async function usersOwn(kind: Kind): Promise<Inspection[]> {
  const names = (await listNames(kind, {})).filter((it) => !/^steppe-[0-9a-f]{8}/.test(it));
  return await inspectAll<Inspection>(names, kind);
}

/** Not the whole of `State`, which has the log of health checks, nor `ExecIDs`. */
function describeContainer({ Id, State, Config, HostConfig, NetworkSettings }: Inspection): string {
  const state = [State.Status, State.StartedAt, State.FinishedAt];
  return JSON.stringify([Id, state, Config, HostConfig, NetworkSettings.Networks, layerOf(Id)]);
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

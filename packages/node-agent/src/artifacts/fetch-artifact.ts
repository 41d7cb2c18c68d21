// Downloads one artifact, unpacks it and moves it to its destination. Runs in a child process of the agent.
import { chownSync, existsSync, globSync, lstatSync, mkdirSync, readdirSync, realpathSync, renameSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { ArtifactLimits } from "../config.ts";
import { isInside, Pinned } from "../inside-dir.ts";
import type { TaskPath } from "../task-path.ts";
import { clone } from "./git-source.ts";
import { download } from "./http-source.ts";
import { entriesBelow, moveInto, refuseLinksOutside } from "./place.ts";
import { readSource, uncompressedName } from "./source.ts";
import { unpack } from "./unpack.ts";

export interface ArtifactRequest {
  readonly source: string;
  readonly options: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
  /**
   * - `any`: the destination is a directory that receives whatever was fetched.
   * - `file`: the source must be a single file, and the destination is its path.
   * - `dir`: the source must be an archive or a repository.
   */
  readonly mode: string;
  readonly destination: TaskPath;
  /** An empty, private directory on the allocation's disk. The caller removes it. */
  readonly scratch: string;
  /** The owner of the fetched files. Default: the agent's user. */
  readonly owner?: { readonly uid: number; readonly gid: number };
  readonly limits: ArtifactLimits;
}

export async function fetchArtifact(request: ArtifactRequest): Promise<void> {
  const { destination, mode, scratch, owner } = request;
  const fetched = join(scratch, "fetched");
  mkdirSync(fetched);
  const folder = await fetchInto(fetched, request);
  refuseLinksOutside(folder);
  if (owner !== undefined) chownAll(folder, owner);
  using source = new Pinned(folder);
  if (mode !== "file") return moveInto(source, destination.root, destination.path);
  const [only, ...more] = readdirSync(folder);
  if (only === undefined || more.length > 0 || !lstatSync(join(folder, only)).isFile()) {
    throw new Error('mode is "file", but the source is not a single file');
  }
  renameSync(join(folder, only), join(folder, basename(destination.path)));
  moveInto(source, destination.root, dirname(destination.path));
}

/** Resolves with the directory to install: `fetched`, or the subdirectory that the source selects. */
async function fetchInto(fetched: string, request: ArtifactRequest): Promise<string> {
  const { headers, mode, scratch, limits } = request;
  const source = readSource(request.source, request.options);
  if (source.kind === "git") {
    if (mode === "file") throw new Error('mode is "file", but the source is a git repository');
    await clone(source, fetched, scratch);
  } else if (source.archive === undefined) {
    if (mode === "dir") throw new Error('mode is "dir", but the source is a single file');
    await download(source, headers, fetched, limits);
  } else {
    const loaded = join(scratch, "loaded");
    mkdirSync(loaded);
    const archive = await download(source, headers, loaded, limits);
    await unpack(archive, source.archive, fetched, uncompressedName(source.fileName), limits);
  }
  if (source.folder === "") return fetched;
  const [found = source.folder, ...others] = /[*?[]/.test(source.folder)
    ? globSync(source.folder, { cwd: fetched })
    : [];
  if (others.length > 0) throw new Error(`subdirectory ${JSON.stringify(source.folder)} matches more than one path`);
  // A symlink in the path, or a glob such as `{..,a}`, may lead outside the artifact.
  const folder = join(fetched, found);
  if (existsSync(folder) && !isInside(realpathSync.native(fetched), realpathSync.native(folder))) {
    throw new Error(`subdirectory ${JSON.stringify(source.folder)} escapes the artifact`);
  }
  if (lstatSync(folder, { throwIfNoEntry: false })?.isDirectory() === true) return folder;
  throw new Error(`subdirectory ${JSON.stringify(source.folder)} not found in the artifact`);
}

function chownAll(path: string, { uid, gid }: { readonly uid: number; readonly gid: number }): void {
  for (const entry of entriesBelow(path)) {
    if (!entry.isSymbolicLink()) chownSync(join(entry.parentPath, entry.name), uid, gid);
  }
}

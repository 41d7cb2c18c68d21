// `state.json`: everything that a new daemon needs to take over a cluster, or to start it again.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import type { Fault } from "../faults/active-faults.ts";
import { readManifest, reserveEntry, STATE_FILE } from "../folder/manifest.ts";
import { isSameFolder, readJson } from "../host/files.ts";
import type { Identity } from "../host/identity.ts";

const VERSION = 1;

/** The contents of `state.json`. Later releases must be able to read this format. */
export interface DaemonState {
  /** The cluster's directory, spelled as at the first start: configuration files and container names depend on it. */
  readonly folder: string;
  readonly kind: "processes" | "containers";
  /** The value of each flag of `up`. */
  readonly settings: Readonly<Record<string, string>>;
  /** The daemon process that last ran the cluster, which may have died. Undefined if the cluster was stopped. */
  readonly holder: Identity | undefined;
  /** The release that started the cluster's processes. Releases up to 0.5.0 did not record it. */
  readonly release?: string | undefined;
  /** The process named by `up -end-with`, whose exit deletes the cluster. Undefined if the cluster was stopped. */
  readonly endsWith?: Identity | undefined;
  readonly controlsPort: number;
  readonly token: string | undefined;
  /** Whether any process was up at the last save. If so, and a new daemon finds none alive, it assumes a reboot. */
  readonly hadLiveParts: boolean;
  readonly faults: readonly Fault[];
  /** What the cluster's `state()` returned: the processes and settings that `restore` needs. */
  readonly cluster: unknown;
}

export class DamagedState extends Error {}

/** Undefined when no cluster has become ready in the directory. */
export function readState(folder: string): DaemonState | undefined {
  const path = join(folder, STATE_FILE);
  if (!readManifest(folder)?.entries.includes(STATE_FILE)) return undefined;
  const { version, ...state } = readJson<DaemonState & { version: number }>(path) ?? {};
  if (!existsSync(path)) return undefined;
  if (version !== undefined && version !== VERSION) {
    throw new Error(
      `${path} has format version ${version}, but this release of Steppe reads version ${VERSION}: use the release that wrote it`,
    );
  }
  if (state.folder === undefined)
    throw new DamagedState(`${path} is corrupt: delete the cluster with \`steppe cluster down\``);
  // The state in a copied directory would still refer to the original cluster's processes.
  if (!isSameFolder(state.folder, folder)) {
    throw new Error(
      `${folder} was moved or copied from ${state.folder}, and works only there: move it back or delete it`,
    );
  }
  return state as DaemonState;
}

/**
 * Whether a release before 0.5.0 started the cluster's processes. Its data can be resumed, but its daemon and processes
 * lack commands that this release relies on. 0.5.0 is the first to store the setting `log-level`.
 */
export function runsOlderRelease({ release, settings }: DaemonState): boolean {
  return release === undefined && settings["log-level"] === undefined;
}

export function writeState(state: DaemonState): void {
  reserveEntry(state.folder, `${STATE_FILE}.new`);
  writeAtomic(reserveEntry(state.folder, STATE_FILE), JSON.stringify({ version: VERSION, ...state }));
}

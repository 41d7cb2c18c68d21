// The node's dynamic host volumes. A local file is their only record: servers learn of them when the node registers.
import { existsSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { createMutex } from "@steppe/concurrency";
import { type Logger, own, quote, SteppeError } from "@steppe/model";
import { HostVolume, type Node } from "@steppe/proto";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../read-if-there.ts";
import { findVolumePlugins, type VolumeFolders, type VolumePlugin } from "./volume-plugins.ts";

export type VolumeAction = "create" | "register" | "delete";

const FORMAT = 1;

interface Stored {
  readonly volume: HostVolume;
  /** Whether a plugin created the volume. If so, `create` is rerun at each agent start: the volume may be a mount. */
  readonly isCreated: boolean;
}

export class DynamicVolumes {
  readonly #node: Node;
  readonly #configured: Node["HostVolumes"];
  readonly #file: string;
  readonly #folders: VolumeFolders;
  readonly #logger: Logger;
  #plugins: ReadonlyMap<string, VolumePlugin> = new Map();
  #stored: readonly Stored[];
  /** The IDs of volumes that could not be restored. They stay stored, but are not offered for placement. */
  readonly #broken = new Set<string>();
  readonly #inOrder = createMutex();

  /** `node` is kept up to date with the volumes and plugin attributes. Throws if the file has a newer format. */
  constructor(node: Node, stateDir: string, folders: VolumeFolders, logger: Logger) {
    this.#node = node;
    this.#configured = node.HostVolumes;
    this.#file = join(stateDir, "host-volumes.json");
    this.#folders = folders;
    this.#logger = logger;
    const { format = FORMAT, volumes = [] } = JSON.parse(readIfThere(this.#file) ?? "{}");
    if (format > FORMAT) throw new Error(`${this.#file} has format ${format}; this version reads up to ${FORMAT}`);
    this.#stored = volumes.map((it: Stored) => ({ ...it, volume: HostVolume.create(it.volume) }));
  }

  /** Fingerprints the plugins and recreates the stored volumes. Call before the node registers. */
  async restore(): Promise<void> {
    const logger = this.#logger;
    this.#plugins = await findVolumePlugins(this.#folders, (plugin, err) =>
      logger.warn({ plugin, err }, "failed to fingerprint a host volume plugin; ignoring it"),
    );
    const versions = [...this.#plugins].map(([name, { version }]) => [`plugins.host_volume.${name}.version`, version]);
    this.#node.Attributes = { ...this.#node.Attributes, ...Object.fromEntries(versions) };
    for (const { volume } of this.#stored.filter(({ isCreated }) => isCreated)) {
      try {
        await this.#pluginOf(volume).create(volume);
      } catch (err) {
        logger.error({ volume: volume.ID, err }, "cannot restore a host volume; no allocations will be placed on it");
        this.#broken.add(volume.ID);
      }
    }
    this.#publish();
  }

  /** Changes run one at a time. A failure rejects with the error code `refused`. */
  change(action: VolumeAction, volume: HostVolume): Promise<void> {
    return this.#inOrder(() => this.#change(action, volume)).catch((cause: Error) => {
      throw new SteppeError("refused", `cannot ${action} volume ${quote(volume.Name)}: ${cause.message}`, { cause });
    });
  }

  async #change(action: VolumeAction, volume: HostVolume): Promise<void> {
    const { ID, Name, Namespace, HostPath } = volume;
    const before = this.#stored.find((it) => it.volume.ID === ID);
    const others = this.#stored.filter((it) => it !== before);
    if (!/^[\da-f-]{36}$/.test(ID) || (before && before.volume.Namespace !== Namespace)) throw new Error("invalid ID");
    if (action === "delete") {
      if (before?.isCreated) await this.#pluginOf(before.volume).delete(before.volume);
      return this.#store(others);
    }
    if (own(this.#configured, Name) !== undefined || others.some((it) => it.volume.Name === Name)) {
      throw new Error("a volume with that name already exists on the node");
    }
    if (action === "register" && !(isAbsolute(HostPath) && existsSync(HostPath))) {
      throw new Error(`host_path ${quote(HostPath)} must be an absolute path that exists on the node`);
    }
    const isCreated = action === "create";
    const made = { ...volume, ...(isCreated && (await this.#pluginOf(volume).create(volume))) };
    this.#broken.delete(ID);
    try {
      this.#store([...others, { volume: made, isCreated }]);
    } catch (error) {
      // Roll back a new volume: without a record, it could never be deleted.
      if (isCreated && before === undefined)
        await this.#pluginOf(made)
          .delete(made)
          .catch((err: unknown) =>
            this.#logger.error({ volume: ID, err }, "failed to delete a host volume that could not be recorded"),
          );
      throw error;
    }
  }

  #pluginOf({ PluginID }: HostVolume): VolumePlugin {
    const plugin = this.#plugins.get(PluginID);
    if (plugin === undefined) throw new Error(`plugin ${quote(PluginID)} not found on the node`);
    return plugin;
  }

  #store(volumes: readonly Stored[]): void {
    writeAtomic(this.#file, JSON.stringify({ format: FORMAT, volumes }), { sync: true, mkdir: true });
    this.#stored = volumes;
    this.#publish();
  }

  #publish(): void {
    const volumes = this.#stored.map(({ volume }) => volume);
    const usable = volumes.filter(({ ID }) => !this.#broken.has(ID));
    const offered = usable.map(({ ID, Name, HostPath }) => [Name, { ID, Name, Path: HostPath, ReadOnly: false }]);
    this.#node.HostVolumes = { ...Object.fromEntries(offered), ...this.#configured };
    this.#node.DynamicVolumes = volumes;
  }
}

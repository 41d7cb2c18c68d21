// Plugins that create and delete dynamic host volumes: the built-in `mkdir`, and external ones with Nomad's protocol.
import { execFile } from "node:child_process";
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { quote } from "@steppe/model";
import type { HostVolume } from "@steppe/proto";
import { excerpt, parseJson } from "@steppe/runtime/http-reply";
import { removeTree } from "@steppe/runtime/remove-tree";
import * as v from "valibot";
import * as is from "../shape.ts";

export interface VolumePlugin {
  readonly version: string;
  /** May be called again for a volume that exists. */
  create(volume: HostVolume): Promise<Pick<HostVolume, "HostPath" | "CapacityBytes">>;
  delete(volume: HostVolume): Promise<void>;
}

export interface VolumeFolders {
  readonly volumesDir: string;
  readonly pluginDir: string;
}

const FINGERPRINT_TIMEOUT_MS = 5000;
const OPERATION_TIMEOUT_MS = 60_000;
/** chown(2) reads 2^32 - 1 as -1, which means "do not change". */
const ID_MAX = 2 ** 32 - 2;
const FINGERPRINT = is.object({ version: is.name });
const CREATED = is.object({ path: v.string(), bytes: v.nullish(is.count) });

/** Returns the plugins by name. Calls `unusable` for each file whose fingerprint fails. */
export async function findVolumePlugins(
  folders: VolumeFolders,
  unusable: (name: string, error: unknown) => void,
): Promise<Map<string, VolumePlugin>> {
  const plugins = new Map([["mkdir", mkdirPlugin(folders.volumesDir)]]);
  for (const name of existsSync(folders.pluginDir) ? readdirSync(folders.pluginDir) : []) {
    await externalPlugin(name, folders).then(
      (plugin) => plugins.set(name, plugin),
      (error) => unusable(name, error),
    );
  }
  return plugins;
}

function mkdirPlugin(volumesDir: string): VolumePlugin {
  return {
    version: "0.0.1",
    async create({ ID, Parameters }) {
      const { mode = "0700", uid = "-1", gid = "-1", ...others } = Parameters;
      const [unknown] = Object.keys(others);
      if (unknown !== undefined) throw new Error(`unknown mkdir parameter: ${quote(unknown)}`);
      if (!/^0?[0-7]{3}$/.test(mode)) throw new Error(`mode must be octal, such as "0755", not ${quote(mode)}`);
      if (![uid, gid].every((it) => /^(-1|\d+)$/.test(it))) throw new Error("uid and gid must be numbers");
      if ([uid, gid].some((it) => Number(it) > ID_MAX)) throw new Error(`uid and gid must be at most ${ID_MAX}`);
      const HostPath = join(volumesDir, ID);
      // Leave an existing directory alone: its users may have changed its owner and mode.
      if (mkdirSync(HostPath, { recursive: true }) === undefined) return { HostPath, CapacityBytes: 0 };
      try {
        chmodSync(HostPath, Number.parseInt(mode, 8));
        chownSync(HostPath, Number(uid), Number(gid));
      } catch (error) {
        // Otherwise a retry would mistake the directory for a finished volume.
        rmdirSync(HostPath);
        throw error;
      }
      return { HostPath, CapacityBytes: 0 };
    },
    delete: async ({ ID }) => void (await removeTree(join(volumesDir, ID))),
  };
}

async function externalPlugin(name: string, { volumesDir, pluginDir }: VolumeFolders): Promise<VolumePlugin> {
  const run = async (operation: string, env: object, timeout: number) => {
    const options = { env: { DHV_OPERATION: operation, ...env }, timeout };
    try {
      return (await promisify(execFile)(join(pluginDir, name), [operation], options)).stdout;
    } catch (cause) {
      const { stdout = "", stderr = "", message } = cause as Error & { stdout?: string; stderr?: string };
      throw new Error(`plugin ${quote(name)} failed: ${excerpt(stdout + stderr) || message}`, { cause });
    }
  };
  const about = (volume: HostVolume) => ({
    DHV_VOLUMES_DIR: volumesDir,
    DHV_PLUGIN_DIR: pluginDir,
    DHV_NODE_POOL: volume.NodePool,
    DHV_NODE_ID: volume.NodeID,
    DHV_NAMESPACE: volume.Namespace,
    DHV_VOLUME_NAME: volume.Name,
    DHV_VOLUME_ID: volume.ID,
    DHV_PARAMETERS: JSON.stringify(volume.Parameters),
  });
  return {
    version: is.checked(FINGERPRINT, parseJson(await run("fingerprint", {}, FINGERPRINT_TIMEOUT_MS))).version,
    async create(volume) {
      mkdirSync(volumesDir, { recursive: true });
      const sizes = {
        DHV_CAPACITY_MIN_BYTES: String(volume.RequestedCapacityMinBytes),
        DHV_CAPACITY_MAX_BYTES: String(volume.RequestedCapacityMaxBytes),
      };
      const { path, bytes } = is.checked(
        CREATED,
        parseJson(await run("create", { ...about(volume), ...sizes }, OPERATION_TIMEOUT_MS)),
      );
      return { HostPath: path, CapacityBytes: bytes ?? 0 };
    },
    delete: async (volume) =>
      void (await run("delete", { ...about(volume), DHV_CREATED_PATH: volume.HostPath }, OPERATION_TIMEOUT_MS)),
  };
}

import { replaceFile, serverFolder } from "@steppe/log";
import type { Files } from "@steppe/model";

/** A server's storage for wrapping keys, by key name. */
export interface KeyFolder {
  read(): Promise<ReadonlyMap<string, Uint8Array>>;
  /** Resolves once the key is stored durably. */
  keep(name: string, key: Uint8Array): Promise<void>;
  remove(name: string): Promise<void>;
}

const SUFFIX = ".key";

/** Stores each key in base64, in a file that only this process's user can read. */
export function keyFolder(files: Files, dataDir: string): KeyFolder {
  const folder = `${serverFolder(dataDir)}/keyring`;
  return {
    async read() {
      const names = (await files.list(folder)).filter((it) => it.endsWith(SUFFIX));
      const texts = await Promise.all(names.map((it) => files.read(`${folder}/${it}`)));
      return new Map(
        names.map((it, n) => [it.slice(0, -SUFFIX.length), Buffer.from(String(textOf(texts[n])), "base64")]),
      );
    },
    async keep(name, key) {
      await files.makeFolder(folder);
      await replaceFile(files, `${folder}/${name}${SUFFIX}`, Buffer.from(`${Buffer.from(key).toString("base64")}\n`));
    },
    async remove(name) {
      await files.remove(`${folder}/${name}${SUFFIX}`);
      await files.syncFolder(folder);
    },
  };
}

function textOf(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString("latin1");
}

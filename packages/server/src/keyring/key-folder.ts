import { replaceFile } from "@steppe/log";
import type { Files } from "@steppe/model";
import { serverFolder } from "../replica/operator-files.ts";

/** Where a server keeps the keys that wrap root keys; by name. */
export interface KeyFolder {
  read(): Promise<ReadonlyMap<string, Uint8Array>>;
  /** Durably. */
  keep(name: string, key: Uint8Array): Promise<void>;
  remove(name: string): Promise<void>;
}

const SUFFIX = ".key";

/** Files that only this process's user reads, each with a key in base64. */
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

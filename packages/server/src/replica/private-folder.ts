import { chmod, stat } from "node:fs/promises";
import type { Files, Logger } from "@steppe/model";

/** What earlier versions left to the umask. Their other files were private from the start. */
const ONCE_OPEN = /^(log\.db.*|journal|snapshots|keyring)$/;

/** Makes a server's folder, or closes an existing one to other users: the log holds every token in clear. */
export async function makePrivateFolder(files: Files, folder: string, logger: Logger): Promise<void> {
  await files.makeFolder(folder);
  const inside = (await files.list(folder)).filter((name) => ONCE_OPEN.test(name));
  for (const path of [folder, ...inside.map((name) => `${folder}/${name}`)]) {
    try {
      const { mode } = await stat(path);
      if ((mode & 0o077) !== 0) await chmod(path, mode & 0o700);
    } catch (err) {
      // As on a volume that belongs to another user. Refusing would stop a server that ran before.
      logger.warn(
        { err, path },
        "other users may be able to read this server's secrets: make the agent's user the owner of this directory",
      );
    }
  }
}

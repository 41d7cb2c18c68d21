import { chmod, stat } from "node:fs/promises";
import type { Files, Logger } from "@steppe/model";

/** Files whose permissions earlier releases left to the umask. All other files were always private. */
const ONCE_OPEN = /^(log\.db.*|journal|snapshots|keyring)$/;

/** Creates the server's directory, or revokes other users' access to it: the log holds every token in plaintext. */
export async function makePrivateFolder(files: Files, folder: string, logger: Logger): Promise<void> {
  await files.makeFolder(folder);
  const inside = (await files.list(folder)).filter((name) => ONCE_OPEN.test(name));
  for (const path of [folder, ...inside.map((name) => `${folder}/${name}`)]) {
    try {
      const { mode } = await stat(path);
      if ((mode & 0o077) !== 0) await chmod(path, mode & 0o700);
    } catch (err) {
      // This fails on a volume that another user owns. Only warn: an error would stop a server that used to work.
      logger.warn(
        { err, path },
        "other users may be able to read this server's secrets: make the agent's user the owner of this directory",
      );
    }
  }
}

// Every user of a machine can connect to a port on loopback. A local cluster and a `-dev` agent run jobs as the user who
// started them, so they serve only that user.
import type { Socket } from "node:net";
import { peerOf } from "./peer.ts";
import { isSocketOfTask } from "./task-sockets.ts";

export { peerOf } from "./peer.ts";
export { openSocketQueries } from "./sock-diag.ts";

export interface Owner {
  readonly users: readonly number[];
  /** Contains the allocation directories of the tasks that are admitted whichever user they run as. */
  readonly taskFolder?: string | undefined;
  /** See `peerOf`. */
  readonly tables?: string | undefined;
}

/**
 * An agent in a container cannot see the users of the host. It knows the owner's requests by this header, which the
 * cluster's API proxy adds, and which must equal the file of this name beside the agent's configuration.
 */
export const OWNER_SECRET = "steppe-owner-secret";

const LOOPBACK = /^(127\.|::1$|::ffff:127\.)/;

/** This process's user, root, and the user who became root with `sudo`. */
export function ownerOf(taskFolder?: string): Owner {
  const uid = process.getuid?.() ?? 0;
  return { users: [0, uid === 0 ? Number(process.env.SUDO_UID ?? 0) : uid], taskFolder };
}

/** Also true where the system does not name users, and for a connection to another address than loopback. */
export async function isFromOwner(socket: Socket, { users, taskFolder, tables }: Owner): Promise<boolean> {
  const { localAddress } = socket;
  if (localAddress !== undefined && !LOOPBACK.test(localAddress)) return true;
  const peer = await peerOf(socket, tables);
  if (typeof peer === "string") return peer === "untold";
  if (users.includes(peer.uid)) return true;
  return taskFolder !== undefined && (await isSocketOfTask(peer, users, taskFolder).catch(() => false));
}

export const NOT_THE_OWNER = "Permission denied: this local cluster serves only the user who started it, and root";

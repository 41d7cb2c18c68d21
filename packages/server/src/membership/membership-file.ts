// The file in which a server keeps the known regions, their addresses and the departed servers across restarts.
import { replaceFile, serverFolder } from "@steppe/log";
import type { Files } from "@steppe/model";
import { Member } from "@steppe/proto";
import { isStoredServers, type StoredServers } from "./remote-servers.ts";

export const MEMBERSHIP_FORMAT = 1;

export interface StoredMembership {
  /** When this file was first written, in Unix milliseconds. Serves as the creation time of an embedded log. */
  readonly createdMs: number;
  /** The known regions with their version numbers, as in the server's member tag `regions`: `eu=1&us=1`. */
  readonly regions: string;
  /** Servers that have left permanently. Optional in the file. */
  readonly departures: readonly Member[];
  /** Optional in the file. */
  readonly remote: StoredServers | undefined;
}

export interface MembershipFile {
  /** Undefined before the first write. Rejects when the file is damaged or of a newer format. */
  read(): Promise<StoredMembership | undefined>;
  write(stored: StoredMembership): Promise<void>;
}

export function membershipFile(files: Files, dataDir: string): MembershipFile {
  const path = `${serverFolder(dataDir)}/membership.json`;
  return {
    async read() {
      if ((await files.size(path)) === undefined) return undefined;
      const { format, createdMs, regions, departures = [], remote } = parse(await files.read(path));
      if (typeof format === "number" && format > MEMBERSHIP_FORMAT) {
        throw new Error(`${path} has format ${format}, and this version reads ${MEMBERSHIP_FORMAT}: upgrade Steppe`);
      }
      const hasLists = Array.isArray(departures) && (remote === undefined || isStoredServers(remote));
      if (typeof createdMs === "number" && typeof regions === "string" && hasLists) {
        return { createdMs, regions, departures: departures.map((it) => Member.create(it)), remote };
      }
      throw new Error(`${path} is damaged: delete it, and the server learns the regions again from other servers`);
    },
    write: (stored) =>
      replaceFile(files, path, Buffer.from(`${JSON.stringify({ format: MEMBERSHIP_FORMAT, ...stored })}\n`)),
  };
}

function parse(bytes: Uint8Array): Record<string, unknown> {
  try {
    return JSON.parse(new TextDecoder().decode(bytes)) ?? {};
  } catch {
    return {};
  }
}

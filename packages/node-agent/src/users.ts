import { execFileSync } from "node:child_process";
import { isExhaustion } from "@steppe/runtime/spawn";

export interface User {
  readonly uid: number;
  readonly gid: number;
}

export interface Account extends User {
  /** All group IDs, including the primary group. */
  readonly groups: readonly number[];
  /** The environment variables that a login would set. */
  readonly env: { readonly USER: string; readonly LOGNAME: string; readonly HOME: string };
}

export class UnknownUser extends Error {}

/** Looks up a host user by name or UID. Throws `UnknownUser` if there is no such user. */
export function userNamed(name: string): User {
  return { uid: Number(ask("id", "-u", name)), gid: Number(ask("id", "-g", name)) };
}

/** Like `userNamed`, but adds the groups and environment needed to run a process as the user. Linux only. */
export function accountOf(name: string): Account {
  const [USER = "", , uid, gid, , HOME = ""] = ask("getent", "passwd", name).split(":");
  const groups = ask("id", "-G", name).split(" ").map(Number);
  return { uid: Number(uid), gid: Number(gid), groups, env: { USER, LOGNAME: USER, HOME } };
}

function ask(program: string, what: string, name: string): string {
  try {
    if (name.startsWith("-")) throw new Error("an option");
    return execFileSync(program, [what, name], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
  } catch (error) {
    // A lookup that could not start, or was killed, says nothing about the user.
    if (isExhaustion(error) || (error as { readonly signal?: string | null }).signal) {
      throw new Error(`cannot look up user ${JSON.stringify(name)}: ${(error as Error).message}`, { cause: error });
    }
    throw new UnknownUser(`unknown user ${JSON.stringify(name)}`, { cause: error });
  }
}

import { execFileSync } from "node:child_process";

export interface User {
  readonly uid: number;
  readonly gid: number;
}

export interface Account extends User {
  /** The primary one too. */
  readonly groups: readonly number[];
  /** What a login would set. */
  readonly env: { readonly USER: string; readonly LOGNAME: string; readonly HOME: string };
}

/** A user of this machine by name or number. Throws when there is none. */
export function userNamed(name: string): User {
  return { uid: Number(ask("id", "-u", name)), gid: Number(ask("id", "-g", name)) };
}

/** The same with all that a process of the user needs. Linux only. */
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
    throw new Error(`unknown user ${JSON.stringify(name)}`, { cause: error });
  }
}

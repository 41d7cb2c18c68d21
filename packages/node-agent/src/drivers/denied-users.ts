// `denied_host_uids` and `denied_host_gids` of a driver's `plugin` block.
import { quote } from "@steppe/model";
import type { Account } from "../users.ts";
import { DriverError } from "./driver.ts";
import type { Options } from "./read-options.ts";

export const DENIED_USERS = { denied_host_uids: "string", denied_host_gids: "string" } as const;

type Ids = Pick<Account, "uid" | "groups">;

/** Returns a check that throws `DriverError` for a denied user. Throws at once if a list of IDs is malformed. */
export function userCheck(options: Options<typeof DENIED_USERS>): (user: Ids) => void {
  const [isDeniedUid, isDeniedGid] = [idSet(options, "denied_host_uids"), idSet(options, "denied_host_gids")];
  return ({ uid, groups }) => {
    if (isDeniedUid(uid)) throw new DriverError(`running as uid ${uid} is disallowed`, false);
    const gid = groups.find(isDeniedGid);
    if (gid !== undefined) throw new DriverError(`running as gid ${gid} is disallowed`, false);
  };
}

function idSet(options: Options<typeof DENIED_USERS>, name: keyof typeof DENIED_USERS): (id: number) => boolean {
  const parts = (options[name] ?? "").split(",").filter((it) => it.trim() !== "");
  const ranges = parts.map((part) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part.trim()) ?? [];
    if (Number(first) <= Number(last)) return [Number(first), Number(last)] as const;
    throw new DriverError(`${name} must be a list of IDs and ranges such as "0,10-15", not ${quote(part)}`, false);
  });
  return (id) => ranges.some(([first, last]) => first <= id && id <= last);
}

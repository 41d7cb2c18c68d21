import { existsSync, rmSync } from "node:fs";
import { ApiError, type Login, readLogin } from "@steppe/api-client";
import { connectTo } from "../api/connection.ts";
import { ownLoginFiles, UNSET } from "../api/login.ts";
import { command } from "../command.ts";
import { print } from "../output/print.ts";

const TIMEOUT_MS = 10_000;

export const logout = command({
  usage: "logout",
  description: "Deletes the saved login, and its ACL token at the servers.",
  flags: {},
  maxNames: 0,
  async run() {
    const files = ownLoginFiles();
    const hadLogin = existsSync(files.login);
    const login = readableLogin(files.login);
    if (login) await deleteToken(login);
    rmSync(files.folder, { recursive: true, force: true });
    print(hadLogin ? "Logged out." : "You are not logged in.");
    if (login && process.env.NOMAD_TOKEN === login.token) print(`This shell still has its variables. Run: ${UNSET}`);
    return 0;
  },
});

/** A damaged login must not be in the way of the commands that replace or delete it. */
export function readableLogin(file: string): Login | undefined {
  try {
    return readLogin(file);
  } catch {
    warnOfToken(`${file} was unreadable`);
    return undefined;
  }
}

/** Best effort, since the installation may be gone. */
export async function deleteToken(login: Login): Promise<void> {
  const api = connectTo(login).with({ signal: AbortSignal.timeout(TIMEOUT_MS) });
  try {
    const { AccessorID } = await api.call("GET /v1/acl/token/self");
    await api.call("DELETE /v1/acl/token/{id}", { id: AccessorID });
  } catch (error) {
    const isGone = error instanceof ApiError && error.status === 403 && /not found|expired/i.test(error.message);
    if (!isGone) warnOfToken((error as Error).message.split("\n")[0] ?? "");
  }
}

function warnOfToken(reason: string): void {
  process.stderr.write(
    `Warning: could not delete the old login's ACL token: ${reason}\nIt may still be valid. Look for it with \`steppe acl token list\`.\n`,
  );
}

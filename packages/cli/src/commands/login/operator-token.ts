// Redeems an operator's token, and saves the result as the login.
import { accessSync, chmodSync, constants, mkdirSync, rmSync } from "node:fs";
import { hostname, userInfo } from "node:os";
import { type Login, loginFor, serversOf, writeLogin } from "@steppe/api-client";
import type { HeldToken } from "@steppe/machines";
import { answeringServer } from "../../api/connection.ts";
import { describeLogin, ownLoginFiles, UNSET } from "../../api/login.ts";
import { print } from "../../output/print.ts";
import { deleteToken, readableLogin } from "../logout.ts";

export async function withToken(token: HeldToken): Promise<number> {
  if (token.role !== "operator")
    throw new Error(
      `this is a ${token.role}'s token, for \`steppe join TOKEN\`. One for a login begins with steppe-operator-`,
    );
  const files = ownLoginFiles();
  // The token has one use, so the directory is checked first.
  mkdirSync(files.folder, { recursive: true, mode: 0o700 });
  chmodSync(files.folder, 0o700);
  accessSync(files.folder, constants.W_OK);
  const saved = { file: files.login, ...(await redeemed(token)) };
  const earlier = readableLogin(files.login);
  writeLogin(saved);
  rmSync(files.paused, { force: true });
  print(`Logged in to ${describeLogin(saved)}, with a management token.`);
  print(`Commands now go there. For Nomad's CLI and curl: eval "$(steppe env)"`);
  // This also saves the servers of the other regions.
  await answeringServer(saved).catch((error: Error) =>
    process.stderr.write(`Warning: ${error.message.split("\n")[0]}\n`),
  );
  if (earlier) {
    print(`This replaces your login to ${describeLogin(earlier)}.`);
    // If it is the same installation, the earlier login's servers may be gone.
    await deleteToken(earlier.ca === saved.ca ? { ...saved, token: earlier.token } : earlier);
  }
  warnOfVariables(saved);
  return 0;
}

export function warnOfVariables({ token }: Login): void {
  const { NOMAD_ADDR, NOMAD_TOKEN } = process.env;
  const name = NOMAD_ADDR && !loginFor({}) ? "NOMAD_ADDR" : (NOMAD_TOKEN ?? token) !== token && "NOMAD_TOKEN";
  if (name) process.stderr.write(`Warning: in this shell, ${name} overrides the login. Run: ${UNSET}\n`);
}

async function redeemed(token: HeldToken): Promise<Omit<Login, "file">> {
  const { redeem } = await import("@steppe/machines");
  const { createKey } = await import("@steppe/runtime/certificates");
  const { createClock } = await import("@steppe/runtime");
  const { authority, AclToken, Entries } = await redeem({
    token,
    key: await createKey(),
    applicant: () => ({ Name: `${userName()}@${hostname()}` }),
    onWait: (reason) => process.stderr.write(`Waiting for a server: ${reason}\n`),
    clock: createClock(),
  });
  const servers = Entries.flatMap(({ Kind }) => (Kind?.$case === "Machine" ? Kind.value : []));
  return { region: servers[0]?.Region ?? "", servers: serversOf(servers), ca: authority, token: AclToken };
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container's user may have no name.
    return `${process.getuid?.()}`;
  }
}

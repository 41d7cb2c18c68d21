// What commands do with the saved login, besides connecting with it.
import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { addressesIn, type Login, loginFiles, loginFor, readLogin } from "@steppe/api-client";

export const UNSET = "unset NOMAD_ADDR NOMAD_CACERT NOMAD_TOKEN";

export function ownLoginFiles(): NonNullable<ReturnType<typeof loginFiles>> {
  const files = loginFiles(process.env);
  if (files === undefined)
    throw new Error("a login needs a directory: set HOME or XDG_CONFIG_HOME to an absolute path");
  return files;
}

/** Also one that is paused. */
export function requireLogin(): Login {
  const login = readLogin(ownLoginFiles().login);
  if (login === undefined) throw new Error("you are not logged in: run `steppe login TOKEN`");
  return login;
}

export function describeLogin({ region, servers }: Login): string {
  return `region ${region} (${addressesIn(servers, region).join(", ")})`;
}

export function isPaused(env: NodeJS.ProcessEnv): boolean {
  const files = loginFiles(env);
  return files !== undefined && existsSync(files.paused);
}

/**
 * For a command that starts agents to try things on. The commands that follow it, in any shell, are meant for those, and
 * must not change the real installation, even if the agents have crashed or never started.
 */
export function pauseLogin(env: NodeJS.ProcessEnv = process.env): void {
  const found = [loginFiles(env), loginFiles({ HOME: homeBeforeSudo(env) })].flatMap((files) =>
    files && existsSync(files.login) ? files : [],
  );
  if (found.length === 0) return;
  for (const { paused } of found) {
    try {
      // Not through a link, since root may be writing to a user's directory.
      writeFileSync(paused, "", { mode: 0o600, flag: "wx" });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST")
        throw new Error(`cannot pause your login, which later commands would use: ${(error as Error).message}`);
    }
  }
  process.stderr.write(
    "Your login is paused, so that commands stay on this machine. To end that: steppe login -resume\n",
  );
  if (env.NOMAD_ADDR && loginFor({ env }))
    process.stderr.write(`Warning: this shell's NOMAD_ADDR still leads to the real installation. Run: ${UNSET}\n`);
}

function homeBeforeSudo({ SUDO_HOME, SUDO_UID }: NodeJS.ProcessEnv): string | undefined {
  if (SUDO_HOME || !SUDO_UID) return SUDO_HOME;
  return spawnSync("getent", ["passwd", SUDO_UID], { encoding: "utf8" }).stdout?.split(":")[5];
}

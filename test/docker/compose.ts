// Compose, for `deploy/compose.yaml` and for the projects of users.
import { spawnSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";

let found: readonly string[] | undefined;

/** `docker compose`, or `docker-compose` where there is only that. */
export function composeCommand(): readonly string[] {
  const works = ([command = "", ...first]: readonly string[]) => spawnSync(command, [...first, "version"]).status === 0;
  found ??= [["docker", "compose"], ["docker-compose"]].find(works);
  if (found === undefined) throw new Error("there is no docker compose: https://docs.docker.com/compose/install");
  return found;
}

/** Puts the Compose 2 of `scripts/install-test-programs.sh` on the PATH, where Docker has none of its own. */
export function useCompose2(): void {
  const link = join(import.meta.dirname, "../../node_modules/.bin/docker-compose-2");
  if (existsSync(link)) process.env.PATH = [dirname(realpathSync(link)), process.env.PATH].join(delimiter);
}

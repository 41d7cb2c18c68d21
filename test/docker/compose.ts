// What runs `deploy/compose.yaml`.
import { spawnSync } from "node:child_process";

let found: readonly string[] | undefined;

/** `docker compose`, or `docker-compose` where there is only that. */
export function composeCommand(): readonly string[] {
  const works = ([command = "", ...first]: readonly string[]) => spawnSync(command, [...first, "version"]).status === 0;
  found ??= [["docker", "compose"], ["docker-compose"]].find(works);
  if (found === undefined) throw new Error("there is no docker compose: https://docs.docker.com/compose/install");
  return found;
}

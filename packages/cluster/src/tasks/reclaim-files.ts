// A container creates directories as its own user, often root. An ordinary user can remove them only through Docker.
import { existsSync, lstatSync } from "node:fs";
import { join } from "node:path";
import { csvField, dockerLinesSync } from "../host/docker.ts";
import { namesIn } from "../host/files.ts";

/** The docker driver's empty image. The host's own programs are mounted into it, so nothing is pulled. */
const EMPTY_IMAGE = "steppe/network:1";
const EMPTY_ARCHIVE = Buffer.alloc(1024);
const HOST_PROGRAMS = ["/usr", "/bin", "/lib", "/lib64"];

/** Makes the owner of `dir` own every directory below it. `engine` has the `docker` flags that select the engine. */
export function reclaimFiles(dir: string, engine: readonly string[]): void {
  if (process.getuid?.() === 0 || !hasForeignDirectory(dir)) return;
  if (dockerLinesSync([...engine, "images", "--quiet", EMPTY_IMAGE]).length === 0) {
    dockerLinesSync([...engine, "import", "-", EMPTY_IMAGE], EMPTY_ARCHIVE);
  }
  const programs = HOST_PROGRAMS.filter((path) => existsSync(path)).map((path) => `--volume=${path}:${path}:ro`);
  const run = [
    "run",
    "--rm",
    "--network=none",
    ...programs,
    `--mount=type=bind,${csvField(`source=${dir}`)},target=/files`,
    EMPTY_IMAGE,
  ];
  // Read the owner's UID inside the container, because a rootless engine maps it to another UID.
  const script = 'find /files -xdev -type d -exec chown "$(stat -c %u /files)" {} + -exec chmod u+rwx {} +';
  dockerLinesSync([...engine, ...run, "/bin/sh", "-c", script]);
}

function hasForeignDirectory(path: string): boolean {
  const info = lstatSync(path, { throwIfNoEntry: false });
  if (info?.isDirectory() !== true) return false;
  return info.uid !== process.getuid?.() || namesIn(path).some((name) => hasForeignDirectory(join(path, name)));
}

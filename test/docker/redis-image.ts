import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { importSmallImage } from "./small-image.ts";

const BUILD = `set -e
server=$(command -v redis-server) cli=$(command -v redis-cli)
mkdir bin
cp -L "$server" "$cli" bin
cp -L --parents $(ldd "$server" "$cli" | grep -o '/[^ ]* (' | tr -d '(' | sort -u) .
printf 'FROM %s\\nCOPY . /\\nEXPOSE 6379\\n' "$1-base" | docker build -q -t "$1" -f - .`;

/** Puts an image under the name that has this machine's busybox, redis-server and redis-cli. */
export function buildRedisImage(name: string): void {
  importSmallImage(`${name}-base`);
  const cwd = mkdtempSync(join(tmpdir(), "steppe-image-"));
  try {
    execFileSync("sh", ["-c", BUILD, "sh", name], { cwd, stdio: ["ignore", "ignore", "pipe"] });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

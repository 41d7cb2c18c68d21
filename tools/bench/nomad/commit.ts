import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "../../..");

/** The command that runs Steppe at `commit`, which is built on first use. */
export function commandOf(commit: string): readonly string[] {
  const hash = execFileSync("git", ["-C", ROOT, "rev-parse", commit], { encoding: "utf8" }).trim();
  const folder = join(tmpdir(), `steppe-against-${hash}`);
  // Release 5c748c9 has the second layout.
  const built = () => ["dist/steppe.js", "dist/lib/steppe.js"].map((it) => join(folder, it)).find(existsSync);
  if (built() === undefined) {
    console.error(`building ${commit} in ${folder}`);
    mkdirSync(folder, { recursive: true });
    const script = 'git -C "$1" archive "$2" | tar -x && npm ci && node scripts/generate.js && node scripts/build.js';
    execFileSync("sh", ["-c", script, "sh", ROOT, hash], { cwd: folder, stdio: ["ignore", "ignore", "inherit"] });
  }
  return [process.execPath, built() ?? ""];
}

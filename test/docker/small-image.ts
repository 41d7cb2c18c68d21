import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasImages } from "./engine.ts";

/** What this process has put into each image. */
const fills = new Map<string, string>();

/** Imports an image that contains only this machine's busybox. */
export function importSmallImage(name: string): void {
  const folder = mkdtempSync(join(tmpdir(), "steppe-image-"));
  try {
    // Podman keeps this as the mode of the image's root.
    chmodSync(folder, 0o755);
    for (const dir of ["bin", "tmp", "etc"]) mkdirSync(join(folder, dir));
    execFileSync("sh", ["-c", 'cp "$(command -v busybox)" "$1"', "sh", join(folder, "bin/busybox")]);
    for (const applet of execFileSync("busybox", ["--list"], { encoding: "utf8" }).trim().split("\n")) {
      if (applet !== "busybox") symlinkSync("busybox", join(folder, "bin", applet));
    }
    const script = `set -e
printf 'root:x:0:0:root:/:/bin/sh\\nnobody:x:65534:65534::/:/bin/sh\\n' >"$1/etc/passwd"
tar -C "$1" -c . | docker import -c 'ENV PATH=/bin' -c 'CMD ["sleep","1000"]' - "$2"`;
    execFileSync("sh", ["-c", script, "sh", folder, name], { stdio: ["ignore", "ignore", "inherit"] });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Builds an image of busybox plus the files that the shell script `fill` puts into its working directory. */
export function buildOnSmallImage(name: string, fill: string, port: number): void {
  if (fills.get(name) === fill && hasImages(name)) return;
  importSmallImage(`${name}-base`);
  const cwd = mkdtempSync(join(tmpdir(), "steppe-image-"));
  try {
    execFileSync("sh", ["-ec", fill], { cwd, stdio: ["ignore", "ignore", "pipe"] });
    const input = `FROM ${name}-base\nCOPY . /\nEXPOSE ${port}\n`;
    execFileSync("docker", ["build", "-q", "-t", name, "-f", "-", "."], { cwd, input, stdio: "pipe" });
    fills.set(name, fill);
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

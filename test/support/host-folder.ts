// A directory of the host that a task points links at, and that the node agent must leave alone.
import { lstatSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export class HostFolder {
  readonly path: string;

  /** `names`: files that it has besides `file`. */
  constructor(path: string, names: readonly string[] = []) {
    this.path = path;
    mkdirSync(path, { mode: 0o750 });
    for (const name of ["file", ...names]) writeFileSync(join(path, name), "of the host", { mode: 0o600 });
  }

  /** Each entry with its attributes and content. The time also shows a file that was created and removed again. */
  state(): string[] {
    return ["", ...readdirSync(this.path, { recursive: true, encoding: "utf8" }).sort()].map((name) => {
      const info = lstatSync(join(this.path, name));
      const content = info.isFile() ? readFileSync(join(this.path, name), "utf8") : "";
      return [name, info.mode.toString(8), info.uid, info.dev, info.ctimeMs, content].join(" ");
    });
  }
}

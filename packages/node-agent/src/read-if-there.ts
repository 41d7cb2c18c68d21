import { readFileSync } from "node:fs";
import { unlessMissing } from "@steppe/runtime/unless-missing";

/** Undefined when there is no such file. */
export function readIfThere(path: string): string | undefined {
  return unlessMissing(() => readFileSync(path, "utf8"));
}

import { existsSync } from "node:fs";
import { join } from "node:path";

/** The directory of the built web UI: next to the bundled CLI, or in packages/ui in a checkout. */
export function pageFolder(): string {
  const here = import.meta.dirname;
  const joined = join(here, "ui");
  return existsSync(joined) ? joined : join(here, "../../ui/dist");
}

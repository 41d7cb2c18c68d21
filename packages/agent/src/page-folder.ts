import { existsSync } from "node:fs";
import { join } from "node:path";

/** Where the web page was built to: beside the joined command, and in a checkout in its package. */
export function pageFolder(): string {
  const here = import.meta.dirname;
  const joined = join(here, "ui");
  return existsSync(joined) ? joined : join(here, "../../ui/dist");
}

import { readFileSync } from "node:fs";
import { join } from "node:path";

/** What the NATS nodes of a cluster of processes ask of a client. */
export function natsLogin({ folder }: { readonly folder: string }): { user: string; pass: string } {
  return { user: "steppe", pass: JSON.parse(readFileSync(join(folder, "credentials.json"), "utf8")).natsPassword };
}

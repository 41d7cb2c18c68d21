import { existsSync } from "node:fs";

export const CONFIG_DIR = "/etc/steppe.d";

/** Whether `steppe init` or `steppe join` has set this machine up, in the default place. */
export function isSetUpHere(): boolean {
  return existsSync(`${CONFIG_DIR}/00-machine.hcl`);
}

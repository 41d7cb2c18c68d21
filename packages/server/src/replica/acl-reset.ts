import { serverFolder } from "@steppe/log";
import { type Files, SteppeError } from "@steppe/model";

const RESET = "acl-bootstrap-reset";

/** The index that an operator wrote to allow a new ACL bootstrap after losing the token; 0 if there is no file. */
export async function readResetIndex(files: Files, dataDir: string): Promise<number> {
  for (const path of [`${serverFolder(dataDir)}/${RESET}`, `${dataDir}/${RESET}`]) {
    if ((await files.size(path)) === undefined) continue;
    const text = new TextDecoder().decode(await files.read(path)).trim();
    if (!/^\d{1,15}$/.test(text))
      throw new SteppeError("invalid", `the file ${RESET} must contain only the reset index`);
    return Number(text);
  }
  return 0;
}

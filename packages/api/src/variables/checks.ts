// Validates variables and locks, with Nomad's error messages.
import { quote, SteppeError } from "@steppe/model";
import type { Variable, VariableLock } from "@steppe/proto";

const VALID_PATH = /^[a-zA-Z0-9-_~/]{1,128}$/;
/** Nanoseconds. */
const LOCK_TTL_MIN = 10e9;
const LOCK_TTL_MAX = 86_400e9;
/** The size limit for all keys and values of a variable together. */
const BYTES_MAX = 65_536;

export function checkVariable(variable: Variable): void {
  const { Path, Items } = variable;
  checkPath(Path);
  checkNamespace(variable);
  if (Object.entries(Items).every(([key, value]) => key + value === "")) {
    throw new SteppeError("invalid", "empty variables are invalid");
  }
  checkSize(variable);
}

export function checkNamespace({ Namespace }: Variable): void {
  if (Namespace === "*") throw new SteppeError("invalid", 'can not target wildcard ("*") namespace');
}

export function checkSize({ Items }: Variable): void {
  const bytes = Object.entries(Items).reduce((sum, [key, value]) => sum + Buffer.byteLength(key + value), 0);
  if (bytes > BYTES_MAX) throw new SteppeError("invalid", "variables are limited to 64KiB in total size");
}

export function checkLock({ TTL, LockDelay }: VariableLock): void {
  if (LockDelay < 0) throw new SteppeError("invalid", "lock delay must be positive");
  if (TTL >= LOCK_TTL_MIN && TTL <= LOCK_TTL_MAX) return;
  throw new SteppeError("invalid", "lock TTL must be between 10s and 24h0m0s");
}

export function checkPath(path: string): void {
  if (path === "") throw new SteppeError("invalid", "variable requires path");
  if (!VALID_PATH.test(path)) throw new SteppeError("invalid", `invalid path ${quote(path)}`);
  const [root, section] = path.split("/");
  if (root !== "nomad") return;
  if (section === undefined || section === "") {
    throw new SteppeError(
      "invalid",
      `${quote(path)} is a reserved top-level directory path, but you may write variables at "nomad/jobs", "nomad/job-templates", or below`,
    );
  }
  if (section === "jobs" || section === "job-templates") return;
  throw new SteppeError(
    "invalid",
    `only paths at "nomad/jobs" or "nomad/job-templates" and below are valid paths under the top-level directory "nomad"`,
  );
}

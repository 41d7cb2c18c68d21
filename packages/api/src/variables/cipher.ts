import { SteppeError } from "@steppe/model";
import { IN_CLEAR, type VariableCipher } from "@steppe/server";
import type { Region } from "../region.ts";

export function cipherOf({ keys }: Region): VariableCipher {
  return keys?.keyring ?? IN_CLEAR;
}

export function isKeyMissing(error: unknown): boolean {
  return error instanceof SteppeError && error.code === "refused";
}

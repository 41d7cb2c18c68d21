// Fixed sequences of `health-property.ts`, or the one that STEPPE_SEED names. The gate plays sequence 1.
import { SEED } from "@steppe/runtime/internal";
import { test } from "vitest";
import { playSequence } from "./health-property.ts";

const FIXED: [seed: number, story: string][] = [
  [3, "a fourth server comes and goes"],
  [7, "a disk fills up, a log is damaged, and a disk is replaced"],
  [19, "two servers are damaged, and a disk fills up"],
  [68, "a server joins, another is replaced, and a third's log is damaged"],
  [623982782, "a machine is lost, and a second store is damaged"],
];
const ASKED: typeof FIXED = [[SEED, "as drawn"]];

test.for(process.env.STEPPE_SEED === undefined ? FIXED : ASKED)(
  "the reported failure tolerance holds in sequence %i: %s",
  ([seed]) => playSequence(seed),
);

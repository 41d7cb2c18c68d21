import { SEED } from "@steppe/runtime/internal";
import { beforeAll, test } from "vitest";
import { expectParity, prepareEngine } from "./compose-parity/generated-project.ts";

/** No two values of `SEED` share a project. */
const PROJECTS = Number(process.env.STEPPE_PROJECTS ?? 8);
const seeds = Array.from({ length: PROJECTS }, (_, n) => SEED * PROJECTS + n);

beforeAll(prepareEngine);

test.each(seeds)("the copy of generated project %i differs from Compose only as the run states", expectParity);

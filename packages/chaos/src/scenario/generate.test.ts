import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import type { ClusterShape } from "../schema/scenario.ts";
import { expectedLayout } from "../target/target.ts";
import { randomSteps } from "./generate.ts";
import { nameOf } from "./steps.ts";

const SHAPES: ClusterShape[] = [
  {},
  { regions: ["one"], natsNodes: 0, clients: 0 },
  { docker: true, servers: 3, natsNodes: 3 },
];
/** Listed by name, so that a new kind of fault does not change the digest. */
const KINDS = "kill stop pause crash freeze wipe cut slow api-delay api-reset api-refuse api-lose-response drain";
const DOCKER_KINDS = `${KINDS} clock fill-disk`;

// Users keep seeds in their CI and in bug reports. If this fails, fix the generator rather than the digest.
test("seeds give the faults that they gave in earlier releases", () => {
  const digest = createHash("sha256");
  for (const shape of SHAPES) {
    for (let seed = 0; seed < 40; seed++) {
      const kinds = seed % 4 < 2 ? [] : (shape.docker ? DOCKER_KINDS : KINDS).split(" ");
      const options = { seed, kinds, overlap: seed % 2 === 1, durationMs: 5_000 + seed * 5_000 };
      for (const step of randomSteps(options, expectedLayout(shape))) {
        digest.update(`${step.atMs}+${step.forMs} ${step.settle} ${nameOf(step)}\n`);
      }
    }
  }
  expect(digest.digest("hex")).toBe("e829dd1a62d05c036c01591873adbb26ef078507a398fed673f241105deae9c3");
});

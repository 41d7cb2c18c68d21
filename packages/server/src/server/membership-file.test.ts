import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createFiles } from "@steppe/runtime";
import { expect, onTestFinished, test } from "vitest";
import { membershipFile } from "./membership-file.ts";

test.each([
  ["", "is damaged: delete it"],
  ["null", "is damaged: delete it"],
  ['{"format":1,"regions":7}', "is damaged: delete it"],
  ['{"format":2,"createdMs":1,"regions":""}', "upgrade Steppe"],
])("a membership file of %j is refused with the remedy", async (text, remedy) => {
  const folder = await mkdtemp(join(tmpdir(), "steppe-membership-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await mkdir(join(folder, "server"));
  await writeFile(join(folder, "server/membership.json"), text);
  await expect(membershipFile(createFiles(), folder).read()).rejects.toThrow(remedy);
});

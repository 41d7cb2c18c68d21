// The README's installation, from a fresh clone of the last commit.
import { globSync } from "node:fs";
import { join } from "node:path";
import { loadSync } from "@grpc/proto-loader";
import { expect, test } from "vitest";
import { machineWith, README_INSTALL, ROOT } from "./machine.ts";

test("npm pack and npm install give the command, steppe/testing and the protos on the oldest Node", async () => {
  const machine = await machineWith({ node: "20.16.0", npm: 10 });
  await machine.addNatsServer();

  await machine.online(README_INSTALL);

  // The first call downloads the Node that servers need.
  expect(await machine.online("npx --no steppe version")).toContain("Steppe v");
  expect(await machine.offline("node node_modules/steppe/examples/testing/crash.test.mjs")).toContain("pass 1");
  const protos = globSync("**/*.proto", { cwd: join(ROOT, "proto") });
  const packed = loadSync(protos, { includeDirs: [join(machine.project, "node_modules/steppe/proto")] });
  expect(packed["steppe.v1.Jobs"]).toHaveProperty("Register");
});

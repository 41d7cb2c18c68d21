// Needs root, to become another user.
import { randomUUID } from "node:crypto";
import { chmodSync, mkdirSync, mkdtempDisposableSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HostVolume, Node } from "@steppe/proto";
import { expect, test } from "vitest";
import { silent } from "../testing/fixtures.ts";
import { DynamicVolumes } from "./dynamic-volumes.ts";

test("a volume whose owner the agent may not set fails, and leaves no directory", async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), "steppe-dynamic-"));
  const [volumesDir, pluginDir] = [join(dir.path, "volumes"), join(dir.path, "plugins")];
  mkdirSync(volumesDir);
  const volumes = new DynamicVolumes(Node.create(), dir.path, { volumesDir, pluginDir }, silent);
  await volumes.restore();
  for (const path of [dir.path, volumesDir]) chmodSync(path, 0o777);
  const volume = HostVolume.create({ ID: randomUUID(), Name: "data", PluginID: "mkdir", Parameters: { uid: "1" } });
  process.seteuid?.(65_534);
  const refusal = await volumes
    .change("create", volume)
    .catch(String)
    .finally(() => process.seteuid?.(0));
  expect([refusal, readdirSync(volumesDir)]).toEqual([expect.stringContaining("EPERM"), []]);
});

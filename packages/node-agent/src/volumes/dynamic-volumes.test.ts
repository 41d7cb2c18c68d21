import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HostVolume, Node } from "@steppe/proto";
import { afterEach, beforeEach, expect, test } from "vitest";
import { silent } from "../testing/fixtures.ts";
import { DynamicVolumes } from "./dynamic-volumes.ts";

let dir: string;
let volumesDir: string;
let volumes: DynamicVolumes;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "steppe-dynamic-"));
  volumesDir = join(dir, "volumes");
  mkdirSync(volumesDir);
  volumes = new DynamicVolumes(Node.create(), dir, { volumesDir, pluginDir: join(dir, "plugins") }, silent);
  await volumes.restore();
});
afterEach(() => rmSync(dir, { recursive: true }));

function create(Parameters: Record<string, string> = {}, ID: string = randomUUID()): Promise<void> {
  return volumes.change("create", HostVolume.create({ ID, Name: ID, PluginID: "mkdir", Parameters }));
}

test.each(["uid", "gid"])("a %s out of range is rejected, and leaves no directory", async (name) => {
  await expect(create({ [name]: "99999999999" })).rejects.toThrow("uid and gid must be at most 4294967294");
  expect(readdirSync(volumesDir)).toEqual([]);
});

test("if its record cannot be written, a new volume is deleted, and an existing one is kept", async () => {
  const kept = randomUUID();
  await create({}, kept);
  mkdirSync(join(dir, "host-volumes.json.new"));
  await expect(create()).rejects.toThrow("cannot create volume");
  await expect(create({}, kept)).rejects.toThrow("cannot create volume");
  expect(readdirSync(volumesDir)).toEqual([kept]);
});

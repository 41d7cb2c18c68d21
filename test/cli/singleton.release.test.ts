// The commands for a singleton, on three regions. singleton.txt is a session like those in transcripts/.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { test } from "vitest";
import { votersAreReady } from "../support/voters.ts";
import { pathWithSteppe, replay } from "./session.ts";

test("a singleton is run, shown and handed over from any region", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu", "ap"], natsNodes: 0 });
  const cwd = join(cluster.folder, "session");
  cpSync(join(import.meta.dirname, "files"), cwd, { recursive: true });
  await votersAreReady(cluster);
  const env = { ...process.env, PATH: await pathWithSteppe(cwd), NOMAD_ADDR: cluster.region("ap").http };
  await replay(join(import.meta.dirname, "singleton.txt"), { cwd, env });
});

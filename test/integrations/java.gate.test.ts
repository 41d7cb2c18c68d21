// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// A real program under the `java` driver.
import { chmodSync, createReadStream, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, test } from "vitest";
import { jobFile, NO_RETRY } from "../nomad-parity/job-file.ts";
import { call } from "../support/api.ts";
import { portOf, runJob, stopJob } from "../support/job-runs.ts";
import { type Agent, startAgent } from "../support/steppe.ts";
import { serve } from "./loopback.ts";

let folder: string;
let agent: Agent;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-java-"));
  chmodSync(folder, 0o755);
  agent = await startAgent("-dev", "-data-dir", join(folder, "data"));
});
afterAll(async () => {
  await stopJob(agent.http, "h2");
  await agent.process.stop();
  removeTreeSync(folder);
});

test("the jar of the H2 database, fetched as an artifact, serves its console", async () => {
  using site = await serve((_, response) => void createReadStream("/usr/share/java/h2.jar").pipe(response));
  const task = `artifact { source = "${site.address}/h2.jar" }`;
  const config =
    'jar_path = "local/h2.jar"\njvm_options = ["-Xmx64m"]\nargs = ["-web", "-webPort", "${NOMAD_PORT_app}"]';
  const group = `${NO_RETRY}\nnetwork {\nport "app" {}\n}\n`;
  const file = jobFile({ id: "h2", driver: "java", group, config, task }).replace("memory = 64", "memory = 256");
  const url = `http://127.0.0.1:${portOf(await runJob(agent.http, file))}/`;
  await eventually("H2 answers", async () => expect((await call("GET", url)).text).toContain("H2 Console"));
});

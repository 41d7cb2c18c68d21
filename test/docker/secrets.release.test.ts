// A container reads its secrets whether or not the engine sees what the agent mounts.
import { execFileSync } from "node:child_process";
import { steppeCommand } from "@steppe/cluster/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { Process } from "../support/process.ts";
import { findEngine } from "./engine.ts";
import { importSmallImage } from "./small-image.ts";

const IMAGE = "steppe-test/secrets:1";

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
});
afterAll(() => void execFileSync("docker", ["rmi", IMAGE]));

test.each([
  ["on a tmpfs", [], 1],
  ["on disk when the agent has private mounts", ["--mount"], 0],
])("a container's secrets are %s", async (_, namespaces, mounts) => {
  const flags = ["-dev", "-log-json", "-http-port", "0", "-rpc-port", "0"];
  const agent = new Process("steppe", "unshare", [...namespaces, ...(await steppeCommand()), "agent", ...flags]);
  onTestFinished(() => agent.stop());
  const api = `http://${(await agent.line(({ msg }) => msg === "agent started")).http}/v1`;
  const args = ["-c", "grep -c '^steppe-secrets /secrets tmpfs' /proc/mounts; cat /secrets/t; true"];
  const config = { image: IMAGE, network_mode: "none", command: "sh", args };
  const Job: Json = mockTaskJob("secrets", { type: "batch", driver: "docker", config });
  Object.assign(Job.TaskGroups[0].Tasks[0], {
    User: "nobody",
    Templates: [{ EmbeddedTmpl: "rendered\n", DestPath: "secrets/t" }],
  });
  await call("PUT", `${api}/jobs`, { Job });

  const { body } = await watchUntil(`${api}/job/secrets/allocations`, ([it]) => it?.ClientStatus === "complete");
  const logs = await call("GET", `${api}/client/fs/logs/${body[0].ID}?task=task&type=stdout&plain=true`);
  expect(logs.text).toBe(`${mounts}\nrendered\n`);
});

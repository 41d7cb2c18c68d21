// biome-ignore-all lint/suspicious/noTemplateCurlyInString: job interpolation, not JavaScript's
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Task, TaskArtifact } from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { PrestartError, PrestartRequest, RunningTask } from "../task/prestart.ts";
import { type ArtifactServer, serveArtifacts } from "../testing/artifact-server.ts";
import { contextOf } from "../testing/fixtures.ts";
import { artifactStep } from "./artifact-step.ts";

let dir: string;
let server: ArtifactServer;
let events: string[];

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "steppe-artifacts-"));
  for (const folder of ["served", "task/local", "supervisor"]) mkdirSync(join(dir, folder), { recursive: true });
  writeFileSync(join(dir, "served/a"), "A");
  server = await serveArtifacts(join(dir, "served"));
  events = [];
});
afterEach(async () => {
  await server.close();
  rmSync(dir, { recursive: true });
});

function request(signal = new AbortController().signal): PrestartRequest {
  const directories = {
    taskDir: join(dir, "task"),
    sharedDir: join(dir, "alloc"),
    supervisorDir: join(dir, "supervisor"),
  };
  const context = contextOf(dir, { ...directories, variables: { SERVER: server.url, NAME: "a" } });
  const note: PrestartRequest["note"] = (happening) => void events.push(happening(1).DisplayMessage);
  return { context, recovered: false, signal, note, task: {} as RunningTask };
}

function stepOf(...artifacts: Partial<TaskArtifact>[]) {
  return artifactStep(Task.create({ Artifacts: artifacts.map((it) => TaskArtifact.create(it)) }), createClock());
}

test("artifacts are fetched with interpolated variables, and a retry fetches only the missing ones", async () => {
  const step = stepOf(
    { GetterSource: "${SERVER}/a", RelativeDest: "local/${NAME}-folder" },
    { GetterSource: "${SERVER}/b", GetterMode: "file" },
  );
  const error = await step.run(request()).catch((reason: PrestartError) => reason);
  expect(error).toMatchObject({ recoverable: true });
  expect((error as PrestartError).event(1)).toMatchObject({
    Type: "Failed Artifact Download",
    DisplayMessage: 'failed to download artifact "${SERVER}/b": bad response code: 404',
  });
  expect(readFileSync(join(dir, "task/local/a-folder/a"), "utf8")).toBe("A");
  writeFileSync(join(dir, "served/b"), "B");
  await step.run(request());
  expect(readFileSync(join(dir, "task/local/b"), "utf8")).toBe("B");
  expect(server.requests.map(({ path }) => path).sort()).toEqual(["/a", "/b", "/b"]);
  expect([events, readdirSync(join(dir, "supervisor"))]).toEqual([
    Array(2).fill("Client is downloading artifacts"),
    [],
  ]);
});

test("a download is aborted when its task is killed", async () => {
  const killed = new AbortController();
  const fetching = stepOf({ GetterSource: "${SERVER}/silent" }).run(request(killed.signal));
  await eventually(() => expect(server.requests.length).toBe(1));
  killed.abort();
  await expect(fetching).rejects.toThrow();
  expect(existsSync(join(dir, "task/local/silent"))).toBe(false);
});

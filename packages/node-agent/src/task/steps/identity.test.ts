import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Task, WorkloadIdentity } from "@steppe/proto";
import { afterEach, beforeEach, expect, test } from "vitest";
import { contextOf, fixedJitter, silent } from "../../testing/fixtures.ts";
import { createStepClock, type StepClock, settle } from "../../testing/step-clock.ts";
import type { PrestartRequest, PrestartStep, RunningTask } from "../prestart.ts";
import { identityStep, shownIdentities } from "./identity.ts";

let dir: string;
let clock: StepClock;
let step: PrestartStep;
/** The restarts and signals that the task received. */
let effects: string[];
/** How many signing requests fail before one succeeds. */
let failures: number;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-identity-"));
  mkdirSync(join(dir, "secrets"));
  clock = createStepClock();
  effects = [];
  failures = 0;
});
afterEach(() => {
  step.close?.();
  rmSync(dir, { recursive: true });
});

const contentOf = (path: string) => readFileSync(join(dir, path), "utf8");

async function start(task: Partial<Task>): Promise<Readonly<Record<string, string>>> {
  let signed = 0;
  const identities = shownIdentities(Task.create(task));
  const sign = async (name: string) => {
    if (failures-- > 0) throw new Error("no server answers");
    const TTL = identities.find(({ Name }) => Name === name)?.TTL ?? 0;
    return { JWT: `${name}-${++signed}`, TTL };
  };
  step = identityStep({
    identities,
    driver: task.Driver ?? "raw_exec",
    sign,
    clock,
    random: fixedJitter(),
    logger: silent,
  });
  const running: Partial<RunningTask> = {
    isRunning: true,
    restart: async (reason) => void effects.push(`restart: ${reason}`),
    signal: async (name, reason) => void effects.push(`${name}: ${reason}`),
  };
  const request: PrestartRequest = {
    context: contextOf(dir, { user: task.User ?? "" }),
    recovered: false,
    signal: new AbortController().signal,
    note: (createEvent) => void effects.push(createEvent(0).DisplayMessage),
    task: running as RunningTask,
  };
  const given = step.run(request);
  await settle();
  while (clock.pending() > 0 && failures >= 0) await clock.advance(60_000);
  return (await given).env ?? {};
}

test("identities are put in the environment, and in files that only the task can read", async () => {
  const Identity = WorkloadIdentity.create({ Name: "default", Env: true, File: true });
  const cloud = WorkloadIdentity.create({ Name: "cloud", Env: true, File: true, Filepath: "local/cloud.jwt" });
  const hidden = WorkloadIdentity.create({ Name: "hidden" });
  const env = await start({ Identity, Identities: [cloud, hidden] });
  expect(env).toEqual({ NOMAD_TOKEN: "default-1", NOMAD_TOKEN_cloud: "cloud-2" });
  expect([contentOf("secrets/nomad_token"), contentOf("local/cloud.jwt")]).toEqual(["default-1", "cloud-2"]);
  expect(statSync(join(dir, "secrets/nomad_token")).mode & 0o777).toBe(0o600);
});

test.each(["", "1234:1234", "only-in-the-image"])("the container user %j can read the identity file", async (User) => {
  await start({ Driver: "docker", User, Identity: WorkloadIdentity.create({ Name: "default", File: true }) });
  expect(statSync(join(dir, "secrets/nomad_token")).mode & 0o777).toBe(0o644);
});

test("an identity is renewed after half its TTL, and its change_mode is applied", async () => {
  const shared = { TTL: 3600e9, File: true };
  await start({
    Identities: [
      WorkloadIdentity.create({ ...shared, Name: "a", ChangeMode: "signal", ChangeSignal: "SIGHUP" }),
      WorkloadIdentity.create({ ...shared, Name: "b" }),
    ],
  });
  await clock.advance(1_799_000);
  expect(contentOf("secrets/nomad_a.jwt")).toBe("a-1");
  await clock.advance(1_000);
  expect([contentOf("secrets/nomad_a.jwt"), contentOf("secrets/nomad_b.jwt")]).toEqual(["a-3", "b-4"]);
  expect(effects).toEqual(["SIGHUP: Identity[a]: new Identity token acquired"]);
});

test("while no server signs its identity, a task waits and reports why", async () => {
  failures = 3;
  const env = await start({ Identity: WorkloadIdentity.create({ Name: "default", Env: true }) });
  expect(env).toEqual({ NOMAD_TOKEN: "default-1" });
  expect(effects).toEqual(["Waiting for identity default: no server answers"]);
});

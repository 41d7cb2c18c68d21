// Two regions in one process. The link from us to eu is down, so the tests deliver queued writes themselves.

import { openLocalRegion } from "@steppe/agent/internal";
import { sendWrite } from "@steppe/federation";
import { type ErrorCode, HOUR, type SteppeError, silentLogger } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import {
  AclNames,
  AclObjects,
  AclPolicy,
  AclToken,
  JobRegisterRequest,
  OwedWrite,
  RegisterJob,
  Variable,
  WriteOptions,
} from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { HeapGuard } from "@steppe/server";
import { expect, onTestFinished, test } from "vitest";

const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
const clock = createClock();

const policy = (Name: string) => AclPolicy.create({ Name, Rules: `namespace "default" { policy = "${Name}" }` });
const token = (SecretID: string, Global = true) =>
  AclToken.create({ AccessorID: `${SecretID}-accessor`, SecretID, Type: "client", Policies: [SecretID], Global });
const TOKENS = [
  { ...token("management"), Type: "management" },
  token("write"),
  token("read"),
  { ...token("local", false), Policies: ["write"] },
];

async function world(heap?: HeapGuard) {
  const [us, eu] = await Promise.all([
    openLocalRegion(silentLogger, { acl: true, name: "us", others: new Map([["eu", undefined]]) }),
    openLocalRegion(silentLogger, { acl: true, name: "eu", heap }),
  ]);
  onTestFinished(async () => void (await Promise.all([us.close(), eu.close()])));
  const Put = AclObjects.create({ Policies: [policy("write"), policy("read")], Tokens: TOKENS });
  const rules = { Put, Remove: undefined, Bootstrap: false, ResetIndex: 0, Copied: true };
  for (const { writer } of [us, eu]) await writer.write(undefined, call, { $case: "ChangeAcl", value: rules });
  const job = RegisterJob.create({ Job: mockJob({ ID: "web" }) });
  await eu.writer.write(undefined, call, { $case: "RegisterJob", value: job });

  const { view } = us.replica;
  const options = (AuthToken: string, WaitUntil?: number) =>
    WriteOptions.create({ Region: "eu", AuthToken, WaitUntil });
  const evaluate = (secret: string, WaitUntil?: number) =>
    failure(
      us.services.jobs.evaluate({ Write: options(secret, WaitUntil), JobID: "web", ForceReschedule: false }, call),
    );
  const { federation } = eu.services;
  const takeQueuedWrite: typeof federation.takeQueuedWrite = (request, call) =>
    federation.takeQueuedWrite(
      { ...request, Write: WriteOptions.create({ ...request.Write, AuthToken: "management" }) },
      call,
    );
  const asServer = () => ({ federation: { ...federation, takeQueuedWrite } });
  const send = (owed: OwedWrite, now = clock.wallNs()) => sendWrite(owed, asServer, view, now, call);
  const evaluations = () => eu.replica.view.evaluations.ofJob("default", "web")?.ids.size;
  return { us, eu, options, evaluate, send, evaluations, kept: view.queuedWrites };
}

const failure = (answer: Promise<unknown>): Promise<{ readonly code?: ErrorCode; readonly message?: string }> =>
  answer.then(
    () => ({}),
    (error: SteppeError) => error,
  );
const soon = () => clock.wallNs() + HOUR;

test("a queued write is stored without the writer's secret, and applied once however often it is sent", async () => {
  const it = await world();
  const { code, message: id = "" } = await it.evaluate("write", soon());
  expect(code).toBe("queued");
  const owed = it.kept.get(id) as OwedWrite;
  expect(owed).toMatchObject({ AccessorID: "write-accessor", Queued: { Method: "jobs.evaluate", Subject: "web" } });
  const { AccessorID: _, ...rest } = owed;
  expect(Buffer.from(OwedWrite.encode(OwedWrite.create(rest)).finish()).includes("write")).toBe(false);

  const before = it.evaluations() ?? 0;
  await Promise.all([it.send(owed), it.send(owed)]);
  expect(it.evaluations()).toBe(before + 1);
  // Without the token the write would now be denied, but a redelivery gets the first outcome.
  const value = { Put: undefined, Remove: AclNames.create({ Tokens: ["write-accessor"] }) };
  const rules = { ...value, Bootstrap: false, ResetIndex: 0, Copied: true };
  for (const { writer } of [it.us, it.eu]) await writer.write(undefined, call, { $case: "ChangeAcl", value: rules });
  await it.send(owed);
  expect(it.evaluations()).toBe(before + 1);
});

test("permissions are checked both when a write is queued and when it is delivered", async () => {
  const it = await world();
  expect((await it.evaluate("read", soon())).code).toBe("permission-denied");
  expect((await it.evaluate("nobody", soon())).code).toBe("permission-denied");
  expect((await it.evaluate("local", soon())).message).toContain("a global token is required");
  const { message: id = "" } = await it.evaluate("write", soon());
  const value = { Put: undefined, Remove: AclNames.create({ Policies: ["write"] }) };
  const rules = { ...value, Bootstrap: false, ResetIndex: 0, Copied: true };
  await it.eu.writer.write(undefined, call, { $case: "ChangeAcl", value: rules });
  const owed = it.kept.get(id) as OwedWrite;
  const refused = await failure(it.send(owed));
  expect(refused.code).toBe("permission-denied");
  // A delayed attempt that passed the earlier rules still gets the recorded rejection.
  const late = { requestId: owed.RequestID, rememberLong: true };
  const before = it.evaluations();
  const evaluate = { Namespace: "default", JobID: "web", ForceReschedule: false };
  const outcome = await it.eu.replica.proposer.propose({ $case: "EvaluateJob", value: evaluate }, late);
  expect([outcome.Refusal?.Message, it.evaluations()]).toEqual([refused.message, before]);
});

test("a write is not queued without ?queue, or if it contains secrets", async () => {
  const it = await world();
  expect((await it.evaluate("write")).code).toBe("no-path-to-region");
  const secret = Variable.create({ Path: "a", Items: { password: "secret" } });
  const request = { Write: it.options("management", soon()), Variable: secret, Delete: false, CheckIndex: false };
  expect((await failure(it.us.services.variables.write({ ...request, ModifyIndex: 0 }, call))).code).toBe(
    "no-path-to-region",
  );
  expect(it.kept.size).toBe(0);
});

test("a queued write that is delivered after its expiry is rejected", async () => {
  const it = await world();
  const { message: id = "" } = await it.evaluate("write", soon());
  const owed = it.kept.get(id) as OwedWrite;
  const late = { ...owed, Queued: { ...(owed.Queued as NonNullable<OwedWrite["Queued"]>), Expires: 1 } };
  expect((await failure(it.send(late))).message).toBe("the queued write expired before it was delivered");
});

test("a queued write that has expired only by the receiver's time is kept, and applied once that is right", async () => {
  const it = await world();
  const { message: id = "" } = await it.evaluate("write", soon());
  const owed = it.kept.get(id) as OwedWrite;
  const seemsLate = { ...owed, Queued: { ...(owed.Queued as NonNullable<OwedWrite["Queued"]>), Expires: 2 } };
  const before = it.evaluations() ?? 0;
  expect([(await failure(it.send(seemsLate, 1))).code, it.evaluations()]).toEqual(["overloaded", before]);
  await it.send(owed);
  expect(it.evaluations()).toBe(before + 1);
});

test("a queued write that meets a full heap is not rejected, and is applied once there is room", async () => {
  const heap = { limitBytes: 100, bytes: 80, usedBytes: () => 0, collect: () => undefined };
  const it = await world(new HeapGuard(heap, clock, silentLogger));
  const request = JobRegisterRequest.create({ Write: it.options("write", soon()), Job: mockJob({ ID: "late" }) });
  const { message: id = "" } = await failure(it.us.services.jobs.register(request, call));
  const owed = it.kept.get(id) as OwedWrite;
  expect(await failure(it.send(owed))).toMatchObject({
    code: "overloaded",
    message: expect.stringContaining("memory"),
  });
  heap.bytes = 50;
  await it.send(owed);
  expect(it.eu.replica.view.jobs.get("default", "late")).toBeDefined();
});

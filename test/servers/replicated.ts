// Helpers for tests of servers that run their own NATS.

import { randomUUID } from "node:crypto";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import type { Machine } from "../support/machines.ts";

export async function startAll(machines: readonly Machine[]): Promise<void> {
  await Promise.all(machines.map((it) => it.start()));
}

/** Writes the variable `alone` to one server on its embedded log, and starts that server again as one of `three`. */
export async function startGrowing(first: Machine, three: readonly Machine[]): Promise<void> {
  first.configure("global", 1, []);
  await first.start();
  await put(first, "alone");
  await first.stop();
  first.configure("global", 3, three);
  await first.start();
}

/** Writes a variable, and retries on each of the machines in turn until one accepts it. */
export async function put(to: Machine | readonly Machine[], path: string, value = ""): Promise<void> {
  const machines = [to].flat();
  let attempts = 0;
  await eventually(`${machines.map(({ name }) => name).join(" or ")} takes ${path}`, async () => {
    const { http, name } = machines[attempts++ % machines.length] as Machine;
    const { status, text } = await call("PUT", `${http}/v1/var/${path}`, { Items: { by: name + value } });
    expect(status, text).toBe(200);
  });
}

export async function putMany(to: Machine, count: number, value = ""): Promise<string[]> {
  const paths = Array.from({ length: count }, (_, n) => `many/${n}`);
  for (const path of paths) await put(to, path, value);
  return paths;
}

/** Also reads the first variable, which shows that the server has the key to decrypt it. */
export async function expectVariables(machine: Machine, paths: readonly string[]): Promise<void> {
  await eventually(`${machine.name} has all variables`, async () => {
    const { body } = await call<Json[]>("GET", `${machine.http}/v1/vars?consistent`);
    expect(body.map(({ Path }) => Path)).toEqual(expect.arrayContaining([...paths]));
    expect((await call("GET", `${machine.http}/v1/var/${paths[0]}`)).status).toBe(200);
  });
}

/** Waits until exactly these machines hold a current replica of the log; resolves with the one that leads it. */
export function untilReplicas(machines: readonly Machine[], spares: readonly Machine[] = []): Promise<Machine> {
  return eventually("the replicas are current", async () => {
    const { body } = await call("GET", `${machines[0]?.http}/v1/operator/raft/configuration`);
    const current = body.Servers.map(({ Node, Current }: Json) => Current && Node);
    expect(current.sort()).toEqual([...machines, ...spares].map(({ name }) => `${name}.global`).sort());
    const { Node } = body.Servers.find(({ Leader }: Json) => Leader);
    return machines.find(({ name }) => Node === `${name}.global`) as Machine;
  });
}

export function logged(machine: Machine, text: string): Promise<unknown> {
  return machine.process.line(({ msg }) => msg.includes(text));
}

/** As `logged`, for a line that comes after this call. */
export function loggedNext({ process }: Machine, text: string): Promise<unknown> {
  const earlier = new Set(process.lines);
  return process.line((line) => !earlier.has(line) && line.msg.includes(text));
}

export async function health({ http }: Machine): Promise<Json> {
  const { status, text } = await call("GET", `${http}/v1/operator/autopilot/health`);
  expect([200, 429], text).toContain(status);
  return JSON.parse(text);
}

/** Waits until each of these machines reports a healthy region of exactly these machines. */
export async function untilHealthy(machines: readonly Machine[]): Promise<void> {
  const expected = {
    Healthy: true,
    FailureTolerance: machines.length >= 5 ? 2 : 1,
    names: machines.map(({ name }) => `${name}.global`).sort(),
  };
  for (const machine of machines) {
    await eventually(`${machine.name} reports a healthy region`, async () => {
      const body = await health(machine);
      const { Healthy, FailureTolerance, Servers } = body;
      const names = Servers.map(({ Name }: Json) => Name).sort();
      expect({ Healthy, FailureTolerance, names }, describeHealth(body)).toEqual(expected);
    }).catch((error: Error) => {
      throw new Error(`${error.message}: ${error.cause}\n${recentWarnings(machines)}`);
    });
  }
}

function describeHealth({ Servers, Groups }: Json): string {
  const healthy = ({ Members }: Json) => Members.map(({ Name, Healthy }: Json) => `${Name} ${Healthy}`);
  const groups = Groups.map((it: Json) => `${it.Name} of ${it.Size}: ${healthy(it)}`);
  return [...Servers.map(({ Name, Problem }: Json) => `${Name}: ${Problem || "healthy"}`), ...groups].join("\n");
}

/** For the message of a failed test. */
export function recentWarnings(machines: readonly Machine[]): string {
  const ofMachine = ({ name, process }: Machine) =>
    process.lines
      .filter(({ level }) => level !== "debug" && level !== "info")
      .slice(-12)
      .map(
        ({ time, msg, err, fault, why }) => `${name} ${time}: ${msg} ${(err as Error)?.message ?? fault ?? why ?? ""}`,
      );
  return machines.flatMap(ofMachine).join("\n");
}

/** The average number of log entries per default read, over consecutive reads. Unrelated entries count too. */
export async function entriesPerRead({ http }: Machine): Promise<number> {
  const reads = 20;
  const nextIndex = async (): Promise<number> =>
    (await call("PUT", `${http}/v1/var/index`, { Items: { at: randomUUID() } })).body.ModifyIndex;
  const first = await nextIndex();
  for (let n = 0; n < reads; n++) expect((await call("GET", `${http}/v1/jobs`)).status).toBe(200);
  return ((await nextIndex()) - first) / reads;
}

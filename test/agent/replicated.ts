// What the tests of servers that run their own NATS ask of a region.
import { expect } from "vitest";
import { call, eventually, type Json } from "../kit/api.ts";
import type { Machine } from "../kit/machines.ts";

/** Several of NATS's elections. */
export const SETTLED_MS = 60_000;

export async function startAll(machines: readonly Machine[]): Promise<void> {
  await Promise.all(machines.map((it) => it.start()));
}

export async function put(machine: Machine, path: string): Promise<void> {
  await eventually(`${machine.name} takes ${path}`, SETTLED_MS, async () => {
    const { status, text } = await call("PUT", `${machine.http}/v1/var/${path}`, { Items: { by: machine.name } });
    expect(status, text).toBe(200);
  });
}

/** Reading each also shows that the server has the key to it. */
export async function expectVariables(machine: Machine, paths: readonly string[]): Promise<void> {
  await eventually(`${machine.name} has all variables`, SETTLED_MS, async () => {
    const { body } = await call<Json[]>("GET", `${machine.http}/v1/vars?consistent`);
    expect(body.map(({ Path }) => Path)).toEqual(expect.arrayContaining([...paths]));
    expect((await call("GET", `${machine.http}/v1/var/${paths[0]}`)).status).toBe(200);
  });
}

/** Waits until exactly these machines hold a current replica of the log; resolves with the one that leads it. */
export function untilReplicas(machines: readonly Machine[]): Promise<Machine> {
  return eventually("the replicas are current", SETTLED_MS, async () => {
    const { body } = await call("GET", `${machines[0]?.http}/v1/operator/raft/configuration`);
    const current = body.Servers.map(({ Node, Current }: Json) => Current && Node);
    expect(current.sort()).toEqual(machines.map(({ name }) => `${name}.global`).sort());
    const { Node } = body.Servers.find(({ Leader }: Json) => Leader);
    return machines.find(({ name }) => Node === `${name}.global`) as Machine;
  });
}

export function logged(machine: Machine, text: string): Promise<unknown> {
  return machine.process.line(({ msg }) => msg.includes(text), SETTLED_MS);
}

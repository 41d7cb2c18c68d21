// What the tests of joined machines do as their operator.
import { Client } from "@steppe/api-client";
import { parseToken, redeem } from "@steppe/machines";
import { createClock } from "@steppe/runtime";
import { createKey } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { type TestMachine, tokenIn } from "./test-machines.ts";

/** A client of one server, which tries each request once. */
export type Operator = (server: TestMachine) => Client;

/** `printed` is the output of `steppe init`. */
export async function logIn(printed: string): Promise<Operator> {
  const { AclToken: token, authority: ca } = await redeem({
    token: parseToken(tokenIn(printed, "operator")),
    key: await createKey(),
    applicant: () => ({ Name: "test" }),
    onWait: () => undefined,
    clock: createClock(),
  });
  return ({ address }) =>
    new Client({ address: `https://${address}:4646`, token, tls: { ca }, env: {}, retryForMs: 0 });
}

export async function untilReplicated(client: Client): Promise<void> {
  await eventually(async () =>
    expect(await client.call("GET /v1/operator/autopilot/health")).toMatchObject({
      Healthy: true,
      FailureTolerance: 1,
    }),
  );
}

/** Lets the machine's node run `sleeper`. Call it before the machine joins. */
export async function allowRawExec(machine: TestMachine): Promise<void> {
  const options = 'plugin "raw_exec" { config { enabled = true } }';
  await machine.run(`mkdir -p /etc/steppe.d && echo '${options}' >/etc/steppe.d/drivers.hcl`);
}

/** A job with one task on every node. */
export function sleeper(ID: string) {
  const task = { Name: "sleep", Driver: "raw_exec", Config: { command: "/bin/sleep", args: ["86400"] } };
  return { Job: { ID, Type: "system" as const, TaskGroups: [{ Name: "sleep", Tasks: [task] }] } };
}

/** The process IDs of the machine's `sleeper` tasks. */
export async function sleepersOn(machine: TestMachine): Promise<string> {
  return (await machine.attempt("pgrep -f '^/bin/sleep 86400'")).output.trim();
}

// What the peers of a machine observe while it is off, and after its return. `silence.gate.test.ts` checks `DEAD_MACHINE`
// against the kernel, without Steppe.

import { type SpawnOptionsWithoutStdio, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished } from "vitest";
import type { Json } from "./api.ts";
import { type Peer, PROGRAM } from "./network-peers.ts";

const DEAD_MACHINE = {
  whileOff: { idle: "nothing", sending: "nothing", newConnection: "timeout", datagram: "timeout" },
  afterReturn: { idle: "nothing", sending: "ECONNRESET", idleThenSending: "ECONNRESET" },
};

export interface Outage {
  begin(): Promise<unknown>;
  end(): Promise<unknown>;
}

/** An observer, and the echo port on the machine that it watches. */
export type Watch = readonly [Pick<Peer, "call">, Peer["address"]];

/** How long silence must last. A short wait is enough, because a refusal would arrive at once. */
export const QUIET_MS = 500;

/** The echo port of a peer that is not a task. */
export const ECHO_PORT = 7007;

/** Runs a peer under a command prefix, such as the result of `commandIn`, until the test ends. */
export function spawnPeer(
  [launcher = "", ...args]: readonly string[],
  node: string = process.execPath,
  options: SpawnOptionsWithoutStdio = {},
): Pick<Peer, "call"> {
  const child = spawn(launcher, [...args, "env", `NOMAD_PORT_echo=${ECHO_PORT}`, node, "-e", PROGRAM], options);
  const errors = text(child.stderr);
  onTestFinished(async () => {
    child.stdin.on("error", () => undefined).end();
    await errors;
  });
  const waiting: ((result: Json) => void)[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => {
    const [id, result] = JSON.parse(line);
    waiting[id]?.(result);
  });
  return {
    call: (...command) =>
      new Promise((resolve, reject) => {
        child.stdin.write(`${JSON.stringify([waiting.push(resolve) - 1, ...command])}\n`);
        void errors.then((output) => reject(new Error(`the peer has exited: ${output}`)));
      }),
  };
}

/** Expects each of the named observers to see a dead machine. */
export async function expectDeadMachine(watches: Readonly<Record<string, Watch>>, outage: Outage): Promise<void> {
  const onAll = async (observe: (...watch: Watch) => Promise<unknown>) =>
    Object.fromEntries(
      await Promise.all(Object.entries(watches).map(async ([name, it]) => [name, await observe(...it)])),
    );
  const untilReached = () =>
    onAll(({ call }, to) => eventually(async () => expect(await call("tcp", to, QUIET_MS)).toBe("ok")));
  await untilReached();
  await onAll(({ call }, to) => Promise.all([call("watch", to, "idle"), call("watch", to, "sending")]));

  const begunMs = performance.now();
  await outage.begin();
  const whileOff = await onAll(async ({ call }, to) => {
    const [idle, sending, newConnection, datagram] = await Promise.all([
      call("heard", to, "idle", QUIET_MS),
      call("heard", to, "sending", QUIET_MS, "."),
      call("connect", to, QUIET_MS),
      call("connectedUdp", to, QUIET_MS),
    ]);
    return { idle, sending, newConnection, datagram };
  });
  // TCP doubles its pauses, so an orphaned socket would retransmit its FIN within the outage's length.
  const retransmitted = sleep(performance.now() - begunMs + QUIET_MS);
  await outage.end();
  expect(whileOff).toEqual(await onAll(async () => DEAD_MACHINE.whileOff));

  await Promise.all([untilReached(), retransmitted]);
  const afterReturn = await onAll(async ({ call }, to) => ({
    sending: await call("heard", to, "sending", DEADLINE_MS),
    idle: await call("heard", to, "idle", QUIET_MS),
    idleThenSending: await call("heard", to, "idle", DEADLINE_MS, "."),
  }));
  expect(afterReturn).toEqual(await onAll(async () => DEAD_MACHINE.afterReturn));
}

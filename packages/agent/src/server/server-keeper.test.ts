// A server whose log is lost, or whose state diverges, restarts within its process.
import { LogGapError } from "@steppe/log";
import { SteppeError, silentLogger } from "@steppe/model";
import { collectGarbage, createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { DigestMismatchError } from "@steppe/state";
import { expect, test, vi } from "vitest";
import type { Server } from "./server.ts";
import { ServerKeeper, type StartDeps } from "./server-keeper.ts";

function keeper() {
  const starts: StartDeps[] = [];
  const fatal: Error[] = [];
  const close = vi.fn(async () => undefined);
  const start = async (deps: StartDeps) => {
    starts.push(deps);
    return { close } as unknown as Server;
  };
  const deps = { clock: createClock(), logger: silentLogger, onFatal: (error: Error) => void fatal.push(error) };
  return { starts, fatal, close, it: new ServerKeeper(start, deps) };
}

/** Fails the running server, and waits until it has restarted. */
async function fail(it: ServerKeeper, starts: readonly StartDeps[], error: Error): Promise<void> {
  const count = starts.length;
  starts.at(-1)?.onFatal(error);
  await eventually(() => expect(starts.length > count && it.server !== undefined).toBe(true));
}

test("a server whose log is lost restarts, and is given the error", async () => {
  const { it, starts, fatal } = keeper();
  await it.start();
  const position = { identity: { epoch: 0, id: "", base: 0 }, last: 9, mark: undefined };
  const lost = new LogGapError("b holds more", { name: "b", position });
  await fail(it, starts, lost);
  expect(starts.map((deps) => deps.lost)).toEqual([undefined, lost]);
  expect(fatal).toEqual([]);
});

/** A start that fails once, because its replica stops with `error` before it has applied the raise. */
function failingOnce(error: Error) {
  const start = vi.fn(async (_: StartDeps) => ({}) as Server);
  start.mockImplementationOnce(async ({ onFatal }) => {
    await Promise.resolve();
    onFatal(error);
    throw new SteppeError("no-quorum", error.message);
  });
  const clock = { ...createClock(), after: async () => undefined };
  return { start, it: new ServerKeeper(start, { clock, logger: silentLogger, onFatal: () => undefined }) };
}

test("a start that loses its log is tried again, and is given the error", async () => {
  const lost = new LogGapError("the log was rebuilt");
  const { it, start } = failingOnce(lost);
  await it.start();
  expect(start.mock.calls.map(([deps]) => deps.lost)).toEqual([undefined, lost]);
});

test("a start that meets an entry of a later release fails with that error", async () => {
  const { it, start } = failingOnce(new Error("the region uses log version 99"));
  await expect(it.start()).rejects.toThrow("log version 99");
  expect(start).toHaveBeenCalledOnce();
});

test("a restart during the shutdown does not close the server twice", async () => {
  const { it, starts, close } = keeper();
  await it.start();
  close.mockImplementationOnce(async () => void (await it.restart(new LogGapError("restored"))));
  await it.close();
  expect(close).toHaveBeenCalledOnce();
  expect(starts.length).toBe(1);
});

test("a server whose state diverges restarts three times, and the fourth mismatch is fatal", async () => {
  const { it, starts, fatal } = keeper();
  await it.start();
  for (let n = 0; n < 3; n++) await fail(it, starts, new DigestMismatchError("differs"));
  const last = new DigestMismatchError("differs");
  starts.at(-1)?.onFatal(last);
  expect(fatal).toEqual([last]);
  expect(starts.length).toBe(4);
});

test("a server that diverges during each of its starts is closed each time, and the process ends", async () => {
  const events: string[] = [];
  const start = async ({ onFatal }: StartDeps) => {
    events.push("start");
    await Promise.resolve();
    onFatal(new DigestMismatchError("differs"));
    return { close: async () => void events.push("close") } as unknown as Server;
  };
  const ended = Promise.withResolvers();
  await new ServerKeeper(start, { clock: createClock(), logger: silentLogger, onFatal: ended.resolve }).start();
  expect(await ended.promise).toBeInstanceOf(DigestMismatchError);
  expect(events.join(" ")).toBe("start close start close start close start");
});

test("a failed server can be collected while the next one starts", async () => {
  const servers: WeakRef<Server>[] = [];
  let fail: StartDeps["onFatal"] | undefined;
  const next = Promise.withResolvers<Server>();
  const start = async ({ onFatal, lost }: StartDeps) => {
    if (lost !== undefined) return await next.promise;
    const server = { close: async () => undefined } as unknown as Server;
    servers.push(new WeakRef(server));
    fail = onFatal;
    return server;
  };
  const it = new ServerKeeper(start, { clock: createClock(), logger: silentLogger, onFatal: () => undefined });
  await it.start();
  fail?.(new LogGapError("lost"));
  fail = undefined;
  await eventually(() => {
    collectGarbage();
    expect(servers.map((server) => server.deref() === undefined)).toEqual([true]);
  });
  next.resolve({} as Server);
});

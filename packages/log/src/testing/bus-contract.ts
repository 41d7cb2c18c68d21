import { DEADLINE_MS } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { BusError, type RegionBus } from "../bus/bus.ts";
import { PayloadTooLargeError } from "../log.ts";

/** A region's bus as seen from two processes. For the local bus, `here` and `there` are the same object. */
export interface BusWorld {
  readonly here: RegionBus;
  readonly there: RegionBus;
  /** Resolves once all subscriptions have propagated and all published messages have arrived. */
  settled(): Promise<void>;
}

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (payload: Uint8Array) => new TextDecoder().decode(payload);
const ever = new AbortController().signal;

/** The tests that every `RegionBus` must pass. `createWorld` must clean up through `onTestFinished`. */
export function describeBusContract(name: string, createWorld: () => Promise<BusWorld>): void {
  const failure = (code: BusError["code"]) => (error: unknown) => error instanceof BusError && error.code === code;

  describe(`bus contract: ${name}`, () => {
    test("a message is delivered asynchronously to every subscriber of its subject, and to no other", async () => {
      const { here, there, settled } = await createWorld();
      const heard: string[] = [];
      here.subscribe("node.changed", (payload) => heard.push(`here ${text(payload)}`), ever);
      there.subscribe("node.changed", (payload) => heard.push(`there ${text(payload)}`), ever);
      there.subscribe("node", (payload) => heard.push(`other ${text(payload)}`), ever);
      await settled();

      here.publish("node.changed", bytes("a"));
      expect(heard).toEqual([]);
      await settled();
      expect(heard.sort()).toEqual(["here a", "there a"]);
    });

    test("a subscriber receives the payload as it was published", async () => {
      const { here, there, settled } = await createWorld();
      const heard: string[] = [];
      there.subscribe("s", (payload) => heard.push(text(payload)), ever);
      await settled();
      const payload = bytes("before");
      here.publish("s", payload);
      await settled();
      expect(heard).toEqual(["before"]);
    });

    test("a subscription ends when its signal aborts", async () => {
      const { here, there, settled } = await createWorld();
      const heard: string[] = [];
      const stop = new AbortController();
      there.subscribe("s", (payload) => heard.push(text(payload)), stop.signal);
      await settled();
      here.publish("s", bytes("1"));
      await settled();
      stop.abort();
      await settled();
      here.publish("s", bytes("2"));
      await settled();
      expect(heard).toEqual(["1"]);
    });

    test("a subscriber that throws does not affect other subscribers", async () => {
      const { here, there, settled } = await createWorld();
      const heard: string[] = [];
      const broken = () => {
        throw new Error("broken subscriber");
      };
      there.subscribe("s", broken, ever);
      there.subscribe("s", (payload) => heard.push(text(payload)), ever);
      await settled();
      here.publish("s", bytes("1"));
      await settled();
      expect(heard).toEqual(["1"]);
    });

    test("a request gets its response from the subject's handler", async () => {
      const { here, there, settled } = await createWorld();
      there.serve("echo", async (payload) => bytes(`echo ${text(payload)}`), ever);
      await settled();
      expect(text(await here.request("echo", bytes("hello"), DEADLINE_MS))).toBe("echo hello");
      expect(text(await there.request("echo", new Uint8Array(0), DEADLINE_MS))).toBe("echo ");
    });

    test("concurrent requests each get their own response", async () => {
      const { here, there, settled } = await createWorld();
      there.serve("echo", async (payload) => payload, ever);
      await settled();
      const questions = Array.from({ length: 100 }, (_, i) => `${i}`);
      const answers = await Promise.all(
        questions.map((question) => here.request("echo", bytes(question), DEADLINE_MS)),
      );
      expect(answers.map(text)).toEqual(questions);
    });

    test("a request goes to only one of two handlers", async () => {
      const { here, there, settled } = await createWorld();
      let asked = 0;
      for (const bus of [here, there]) {
        bus.serve(
          "count",
          async (payload) => {
            asked++;
            return payload;
          },
          ever,
        );
      }
      await settled();
      for (let i = 0; i < 10; i++) await here.request("count", bytes("x"), DEADLINE_MS);
      expect(asked).toBe(10);
    });

    test("a request without a handler fails without waiting for its timeout", async () => {
      const { here } = await createWorld();
      await expect(here.request("nobody", bytes("x"), DEADLINE_MS)).rejects.toSatisfy(failure("no-responders"));
    });

    test("a request fails with no-responders after its handler has stopped", async () => {
      const { here, there, settled } = await createWorld();
      const stop = new AbortController();
      there.serve("s", async (payload) => payload, stop.signal);
      await settled();
      await here.request("s", bytes("x"), DEADLINE_MS);
      stop.abort();
      await settled();
      await expect(here.request("s", bytes("x"), DEADLINE_MS)).rejects.toSatisfy(failure("no-responders"));
    });

    test("a request without a response times out", async () => {
      const { here, there, settled } = await createWorld();
      there.serve("slow", () => new Promise(() => undefined), ever);
      await settled();
      await expect(here.request("slow", bytes("x"), 50)).rejects.toSatisfy(failure("timeout"));
    });

    test("a request times out if its handler rejects", async () => {
      const { here, there, settled } = await createWorld();
      there.serve("broken", () => Promise.reject(new Error("broken handler")), ever);
      await settled();
      await expect(here.request("broken", bytes("x"), 50)).rejects.toSatisfy(failure("timeout"));
    });

    test("an aborted request rejects with the signal's reason", async () => {
      const { here, there, settled } = await createWorld();
      there.serve("slow", () => new Promise(() => undefined), ever);
      await settled();
      const stop = new AbortController();
      const request = here.request("slow", bytes("x"), DEADLINE_MS, stop.signal);
      stop.abort(new Error("gone"));
      await expect(request).rejects.toThrow("gone");
      await expect(here.request("slow", bytes("x"), DEADLINE_MS, stop.signal)).rejects.toThrow("gone");
    });

    test("close rejects pending and later requests, and makes publish a no-op", async () => {
      const { here, there, settled } = await createWorld();
      there.serve("slow", () => new Promise(() => undefined), ever);
      await settled();
      const request = here.request("slow", bytes("x"), DEADLINE_MS);
      const end = expect(request).rejects.toSatisfy(failure("closed"));
      await here.close();
      await end;
      await expect(here.request("slow", bytes("x"), DEADLINE_MS)).rejects.toSatisfy(failure("closed"));
      here.publish("slow", bytes("x"));
    });

    test("subjects with wildcards, spaces or empty tokens are rejected", async () => {
      const { here } = await createWorld();
      for (const subject of ["", "a.*", "a.>", "a b", "a..b", ".a", "a."]) {
        expect(() => here.publish(subject, bytes("x"))).toThrow("invalid bus subject");
        expect(() => here.subscribe(subject, () => undefined, ever)).toThrow("invalid bus subject");
        await expect(here.request(subject, bytes("x"), 100)).rejects.toThrow("invalid bus subject");
      }
    });

    test("an oversized payload is rejected", async () => {
      const { here } = await createWorld();
      const large = new Uint8Array(9 * 1024 * 1024);
      expect(() => here.publish("s", large)).toThrow(PayloadTooLargeError);
      await expect(here.request("s", large, 100)).rejects.toBeInstanceOf(PayloadTooLargeError);
    });

    test("a subscription with an already aborted signal receives nothing", async () => {
      const { here, there, settled } = await createWorld();
      const heard: string[] = [];
      there.subscribe("s", (payload) => heard.push(text(payload)), AbortSignal.abort());
      await settled();
      here.publish("s", bytes("1"));
      await settled();
      expect(heard).toEqual([]);
    });
  });
}

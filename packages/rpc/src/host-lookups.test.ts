import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { HostLookups } from "./host-lookups.ts";

function setUp() {
  const clock = createStepClock();
  const open: ({ host: string } & PromiseWithResolvers<string[]>)[] = [];
  const lookups = new HostLookups(clock, (host) => {
    const answer = Promise.withResolvers<string[]>();
    open.push({ host, ...answer });
    return answer.promise;
  });
  return {
    clock,
    ask: (host: string) => lookups.addressesOf(host).catch(({ code }) => code),
    inFlight: () => settle().then(() => open.map(({ host }) => host).sort()),
    /** Ends all lookups in flight, with addresses or an error code. */
    async answer(result: string[] | string) {
      for (const it of open.splice(0)) Array.isArray(result) ? it.resolve(result) : it.reject({ code: result });
      await settle();
    },
  };
}

test("attempts to connect share a name's lookup", async () => {
  const { ask, inFlight, answer } = setUp();
  const attempts = [ask("eu"), ask("eu")];
  expect(await inFlight()).toEqual(["eu"]);
  await answer(["127.0.0.2"]);
  expect(await Promise.all(attempts)).toEqual([["127.0.0.2"], ["127.0.0.2"]]);
});

test("names whose lookup timed out are resolved one at a time, and do not block other names", async () => {
  const { ask, inFlight, answer } = setUp();
  for (const host of ["ap-1", "ap-2"]) void ask(host);
  await answer("EAI_AGAIN");

  for (const host of ["ap-1", "ap-2", "eu"]) void ask(host);

  expect(await inFlight()).toEqual(["ap-1", "eu"]);
  await answer("EAI_AGAIN");
  expect(await inFlight()).toEqual(["ap-2"]);
});

test("the previous addresses stand in for a slow lookup, but not for a quick one or after a failure", async () => {
  const { clock, ask, answer } = setUp();
  const lookUp = async (takesMs: number, result: string[] | string) => {
    const attempt = ask("eu");
    await clock.advance(takesMs);
    await answer(result);
    return await attempt;
  };

  expect(await lookUp(5000, ["127.0.0.2"])).toEqual(["127.0.0.2"]);
  expect(await lookUp(5000, ["127.0.0.3"])).toEqual(["127.0.0.2"]);
  expect(await lookUp(10, ["127.0.0.4"])).toEqual(["127.0.0.4"]);
  expect(await lookUp(10, "ENOTFOUND")).toBe("ENOTFOUND");
  expect(await lookUp(5000, "ENOTFOUND")).toBe("ENOTFOUND");
});

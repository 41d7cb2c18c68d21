import { type RegionServices, SteppeError } from "@steppe/model";
import { createStepClock, eventually, settle } from "@steppe/runtime/internal";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { RegionAcls } from "./region-acls.ts";
import { openHttpRegion } from "./testing/http-region.ts";

type OwnToken = RegionServices["acl"]["ownToken"];

const [open, guarded] = [await openHttpRegion(), await openHttpRegion({ acl: true })];
afterAll(() => Promise.all([open.close(), guarded.close()]));

const CALL = { signal: new AbortController().signal, timeoutMs: 10_000 };
const OFF: OwnToken = open.services.acl.ownToken;
const ON: OwnToken = guarded.services.acl.ownToken;
const DOWN: OwnToken = () => Promise.reject(new SteppeError("no-leader", "No known server is reachable"));
const HUNG: OwnToken = (_, { signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject));

function nodeOf(first: OwnToken) {
  const [clock, server] = [createStepClock(), vi.fn(first)];
  const acls = new RegionAcls({ ...open.services.acl, ownToken: server }, false, clock);
  onTestFinished(() => acls.close());
  return { acls, clock, server };
}

test("a node that no server has answered yet does not assume that ACLs are off", async () => {
  await expect(nodeOf(DOWN).acls.ask(CALL)).rejects.toThrow("cannot tell whether the request needs an ACL token");
});

test("a node whose servers hang goes by their last answer within a second, if ACLs were off", async () => {
  const { acls, clock, server } = nodeOf(OFF);
  expect(await acls.ask(CALL)).toBe(false);
  server.mockImplementation(HUNG);
  const answer = acls.ask(CALL);
  await clock.advance(1000);
  expect(await answer).toBe(false);
});

test("while servers differ, the one that answers decides, and without an answer the node stays closed", async () => {
  const { acls, server } = nodeOf(ON);
  expect(await acls.ask(CALL)).toBe(true);
  server.mockImplementation(OFF);
  expect(await acls.ask(CALL)).toBe(false);
  server.mockImplementation(DOWN);
  await expect(acls.ask(CALL)).rejects.toThrow("cannot tell");
});

test("a node learns without a request that ACLs were turned on, even if its query moves to such a server", async () => {
  const { acls, clock, server } = nodeOf(ON);
  server.mockImplementationOnce(OFF);
  const watching = acls.watch();
  await eventually(() => expect(clock.pending()).toBe(1));
  expect(acls.areOn).toBe(false);
  await clock.advance(1000);
  await watching;
  server.mockImplementation(DOWN);
  await expect(acls.ask(CALL)).rejects.toThrow("cannot tell");
});

test("while ACLs are off, a node holds one query open instead of polling", async () => {
  const { acls, clock, server } = nodeOf(OFF);
  void acls.watch();
  await eventually(() => expect(server).toHaveBeenCalledTimes(2));
  await settle();
  await clock.advance(60_000);
  expect(server).toHaveBeenCalledTimes(2);
});

// What the node agent relies on in Consul. The stand-in and a real Consul both run these tests.
import { ConsulRegistry, createStepClock, silent, watchNeighbours } from "@steppe/node-agent/internal";
import { Node } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { consulAt } from "./loopback.ts";

/** A Consul that admits only `AGENT_TOKEN`. */
export interface ConsulUnderTest {
  readonly address: string;
  setKey(key: string, value: string): unknown;
}

export function consulContract(consul: () => ConsulUnderTest): void {
  const { signal } = new AbortController();
  const api = () => consulAt(consul().address);

  test("Consul: reports its version and datacenter", async () => {
    const node = Node.create();
    await watchNeighbours(node, { consul: api(), vault: undefined }, () => {}, createStepClock(), signal);
    expect(node.Attributes).toMatchObject({
      "consul.version": expect.stringMatching(/^\d/),
      "consul.datacenter": "dc1",
    });
  });

  test("Consul: refuses an unknown token", async () => {
    await expect(consulAt(consul().address, "wrong").key("a", {}).fetch(0, signal)).rejects.toMatchObject({
      status: 403,
    });
  });

  test("Consul: a query for a missing key returns an index, on which a blocking query awaits the key", async () => {
    const query = api().key("late", {});
    const missing = await query.fetch(0, signal);
    const [found] = await Promise.all([query.fetch(missing.index, signal), consul().setKey("late", "é")]);
    expect([missing.value, found.value]).toEqual([undefined, "é"]);
    expect(found.index).toBeGreaterThan(missing.index);
  });

  test("Consul: keys below a prefix are sorted, and may be empty", async () => {
    await consul().setKey("app/b", "");
    await consul().setKey("app/a/x", "1");
    expect((await api().keys("app/", {}).fetch(0, signal)).value).toEqual([
      { key: "app/a/x", value: "1" },
      { key: "app/b", value: "" },
    ]);
    expect((await api().keys("none/", {}).fetch(0, signal)).value).toEqual([]);
  });

  test("Consul: a service is registered, found by its tag, given its check's status, and deregistered", async () => {
    const registry = new ConsulRegistry(api(), "n", createStepClock(), silent);
    onTestFinished(() => registry.close());
    const thresholds = { SuccessBeforePassing: 0, FailuresBeforeCritical: 0 };
    const check = { CheckID: "script", Name: "script", Notes: "", Status: "critical", TTL: "600000ms", ...thresholds };
    const Meta = { "steppe-node": "n", "steppe-digest": "d" };
    const service = { ID: "web-1", Name: "web", Tags: ["v1"], Port: 80, Meta, Checks: [check] };
    const tagged = async (tag: string) =>
      (await api().service("web", { tag, dc: "", near: "" }).fetch(0, signal)).value;
    const status = async () => (await tagged(""))[0]?.Checks.find(({ CheckID }) => CheckID === "script")?.Status;

    registry.offer("alloc", [service]);
    registry.start();
    await eventually(async () => expect(await status()).toBe("critical"));
    expect(await tagged("v1")).toMatchObject([{ Service: { ID: "web-1", Service: "web", Port: 80, Meta } }]);
    expect(await tagged("v2")).toEqual([]);
    expect((await api().services({}).fetch(0, signal)).value).toMatchObject({ web: ["v1"] });
    registry.report("script", "passing", "");
    await eventually(async () => expect(await status()).toBe("passing"));
    registry.offer("alloc", []);
    await eventually(async () => expect(await tagged("")).toEqual([]));
  });
}

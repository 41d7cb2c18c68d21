import { openHttpRegion } from "@steppe/agent/internal";
import { expect, onTestFinished, test } from "vitest";

test("removing an unknown peer fails, and removing an external NATS peer points to the NATS CLI", async () => {
  const region = await openHttpRegion();
  onTestFinished(() => region.close());
  const remove = async (query: string) => (await region.call("DELETE", `/v1/operator/raft/peer?${query}`)).text;
  expect(await remove("id=nope")).toBe('id "nope" was not found in the Raft configuration');
  expect(await remove("address=nope")).toBe('address "nope" was not found in the Raft configuration');
  const { json } = await region.call("GET", "/v1/operator/raft/configuration");
  expect(await remove(`id=${json.Servers[0].ID}`)).toContain("nats server raft peer-remove");
});

import { AclSharedResponse } from "@steppe/proto";
import { Ledger } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { namespaceAndPoolCommands } from "./namespaces-and-pools.ts";

test("a namespace's extra claims are replicated once", () => {
  const ledger = new Ledger();
  const there = AclSharedResponse.create({ Namespaces: [{ Name: "shop", RequiredExtraClaims: { team: "a" } }] });
  const pending = () => [...namespaceAndPoolCommands(ledger.state, there, { own: "us", authoritative: "eu" })];
  for (const command of pending()) ledger.run(command);
  expect(pending()).toEqual([]);
  expect(ledger.state.namespaces.get("shop")?.RequiredExtraClaims).toEqual({ team: "a" });
});

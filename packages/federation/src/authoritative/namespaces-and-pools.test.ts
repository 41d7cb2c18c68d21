import { AclSharedResponse } from "@steppe/proto";
import { LOG_FEATURES } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { namespaceAndPoolCommands } from "./namespaces-and-pools.ts";

test("a namespace's extra claims are replicated only once the region can store them", () => {
  const ledger = new Ledger();
  const there = AclSharedResponse.create({ Namespaces: [{ Name: "shop", RequiredExtraClaims: { team: "a" } }] });
  const pending = () => [...namespaceAndPoolCommands(ledger.state, there, { own: "us", authoritative: "eu" })];
  const replicateAt = (Version: number) => {
    ledger.run({ $case: "RaiseLogVersion", value: { Version } });
    for (const command of pending()) ledger.run(command);
    expect(pending()).toEqual([]);
    return ledger.state.namespaces.get("shop")?.RequiredExtraClaims;
  };
  expect(replicateAt(LOG_FEATURES.extraClaims - 1)).toEqual({});
  expect(replicateAt(LOG_FEATURES.extraClaims)).toEqual({ team: "a" });
});

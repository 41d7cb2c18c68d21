import { ChangeKeys, LockVariable, MergeVariable, WriteVariable } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { LOG_FEATURES } from "../log-version.ts";
import { Ledger } from "../testing/ledger.ts";

const PLACE = { Namespace: "default", Path: "db" };
const sealedBy = (KeyID: string) => ({ ...PLACE, Sealed: { KeyID, Data: Buffer.of(1) } });

/** With the key "kept", and without the key "removed". */
function ledgerAt(Version: number): Ledger {
  const ledger = new Ledger(0);
  ledger.run({ $case: "RaiseLogVersion", value: { Version } });
  const Put = ["removed", "kept"].map((KeyID) => ({ KeyID, State: "active" }));
  ledger.run({ $case: "Barrier", value: { Keys: ChangeKeys.create({ Put, Remove: ["removed"] }) } });
  return ledger;
}

const WRITES: Readonly<Record<string, (key: string) => Parameters<Ledger["run"]>[0]>> = {
  write: (key) => ({ $case: "WriteVariable", value: WriteVariable.create({ Variable: sealedBy(key) }) }),
  lock(key) {
    const Variable = { ...sealedBy(key), Lock: { TTL: 1e9 } };
    return { $case: "LockVariable", value: LockVariable.create({ Operation: "acquire", Variable }) };
  },
  merge(key) {
    const Version = { ...PLACE, Time: 1, ID: "v1", Origin: "us", Regions: ["eu", "us"] };
    return { $case: "MergeVariable", value: MergeVariable.create({ Region: "eu", Version, Variable: sealedBy(key) }) };
  },
};

const keyOf = ({ state }: Ledger) => state.variables.get(PLACE.Namespace, PLACE.Path)?.Sealed?.KeyID;

describe.each(Object.entries(WRITES))("a variable's %s under a removed root key", (_, command) => {
  test("is refused, and can be repeated under an existing key", () => {
    const ledger = ledgerAt(LOG_FEATURES.rootKeyCheck);
    ledger.run(command("removed"));
    expect(keyOf(ledger)).toBeUndefined();
    ledger.run(command("kept"));
    expect(keyOf(ledger)).toBe("kept");
  });

  test("is stored below that log version, as earlier releases store it", () => {
    const ledger = ledgerAt(LOG_FEATURES.rootKeyCheck - 1);
    ledger.run(command("removed"));
    expect(keyOf(ledger)).toBe("removed");
  });
});

test("a variable that is encrypted again under a removed root key keeps its key", () => {
  const ledger = ledgerAt(LOG_FEATURES.rootKeyCheck);
  ledger.run({ $case: "WriteVariable", value: WriteVariable.create({ Variable: sealedBy("kept") }) });
  const Reseal = [{ ...sealedBy("removed"), ModifyIndex: ledger.state.index }];
  ledger.run({ $case: "Barrier", value: { Keys: ChangeKeys.create({ Reseal }) } });
  expect(keyOf(ledger)).toBe("kept");
});

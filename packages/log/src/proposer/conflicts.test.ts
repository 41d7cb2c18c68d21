import { Command, type DeepPartial } from "@steppe/proto";
import { expect, test } from "vitest";
import { conflictsOf, EntryConflicts } from "./conflicts.ts";
import type { CommandKind } from "./proposals.ts";

type Kind = DeepPartial<CommandKind>;

function jobWrites(ID: string): Kind[] {
  const [Job, names] = [
    { Namespace: "default", ID },
    { Namespace: "default", JobID: ID },
  ];
  return [
    { $case: "RegisterJob", value: { Job } },
    { $case: "RegisterCopy", value: { Register: { Job } } },
    { $case: "DeregisterJob", value: names },
    { $case: "StopCopy", value: { Deregister: names } },
    { $case: "RevertJob", value: names },
    { $case: "ScaleJob", value: names },
  ];
}

function variableWrites(Path: string): Kind[] {
  const Variable = { Namespace: "default", Path };
  return [
    { $case: "WriteVariable", value: { Variable } },
    { $case: "LockVariable", value: { Variable } },
    { $case: "ExpireVariableLocks", value: { Locks: [{ ...Variable, Path: `${Path}/other` }, Variable] } },
  ];
}

const OF_UNNAMED_JOBS: Kind[] = [
  { $case: "FailDeployment", value: {} },
  { $case: "SetAllocationHealth", value: {} },
  { $case: "LaunchPeriodic", value: {} },
];

function shareEntry(...kinds: Kind[]): boolean {
  const entry = new EntryConflicts();
  return kinds.every((Kind) => entry.tryAdd(conflictsOf(Command.fromPartial({ Kind }).Kind as CommandKind)));
}

test.each([
  { name: "writes of one job", some: jobWrites("a"), others: jobWrites("a"), share: false },
  { name: "writes of two jobs", some: jobWrites("a"), others: jobWrites("b"), share: true },
  { name: "a rollback or launch, and a job's write", some: OF_UNNAMED_JOBS, others: jobWrites("a"), share: false },
  { name: "rollbacks and launches", some: OF_UNNAMED_JOBS, others: OF_UNNAMED_JOBS, share: true },
  { name: "writes of one variable", some: variableWrites("a"), others: variableWrites("a"), share: false },
  { name: "writes of two variables", some: variableWrites("a"), others: variableWrites("b"), share: true },
  { name: "a job's write and a variable's", some: jobWrites("a"), others: variableWrites("a"), share: true },
])("whether $name may share an entry, in either order, is $share", ({ some, others, share }) => {
  const between: Kind = { $case: "Barrier", value: {} };
  for (const one of some) {
    for (const other of others) {
      const both = [shareEntry(one, between, other), shareEntry(other, between, one)];
      expect(both, `${one.$case} and ${other.$case}`).toEqual([share, share]);
    }
  }
});

// Steps of a history with the commands of log versions 2 to 4: split commands, ACL objects, keys and queued writes.
import { HOUR } from "@steppe/model";
import { ChangeAcl, ChangeKeys, Command, MoveQueuedWrite, QueueWrite, WriteVariable } from "@steppe/proto";
import { blanks } from "@steppe/state";
import type { Recorder } from "./recorder.ts";

export const ACCESS_STEPS: readonly ((it: Recorder) => void)[] = [accessRules, keys, sealedVariable, queue, pieces];

function accessRules(it: Recorder): void {
  const Name = `rule-${it.draw(4)}`;
  const AccessorID = it.random.id();
  const Put = {
    Policies: [{ Name, Rules: `namespace "team-${it.draw(9)}" { policy = "read" }` }],
    Tokens: [{ AccessorID, SecretID: it.random.id(), Type: "client", Policies: [Name] }],
    Roles: [{ ID: Name, Name }],
    AuthMethods: [{ Name, Type: "JWT" }],
    BindingRules: it.state.acl.authMethods.has(Name) ? [{ ID: Name, AuthMethod: Name }] : [],
    OneTimeTokens: [{ OneTimeSecretID: it.random.id(), AccessorID, ExpiresAt: it.now + HOUR }],
  };
  const Remove = { Tokens: [...it.state.acl.tokens.keys()].slice(0, it.draw(2)) };
  it.run({ $case: "ChangeAcl", value: ChangeAcl.create({ Put, Remove, Bootstrap: it.draw(4) === 0 }) });
}

function keys(it: Recorder): void {
  const KeyID = it.random.id();
  const Keys = ChangeKeys.create({
    Put: [{ KeyID, State: "active", Wrapped: it.random.bytes(32), WrappedBy: "file" }],
    Rekey: it.draw(2) === 0,
    Remove: [...it.state.rootKeys.byId.keys()].slice(0, it.draw(2)),
    Reseal: [...it.state.variables.byKey.values()].map((variable) => ({
      ...variable,
      Sealed: { KeyID, Data: it.random.bytes(24) },
    })),
  });
  it.run({ $case: "Barrier", value: { Keys } });
}

function sealedVariable(it: Recorder): void {
  const { active } = it.state.rootKeys;
  if (active === undefined) return;
  const Sealed = { KeyID: active.KeyID, Data: it.random.bytes(24) };
  const Variable = { Namespace: "default", Path: `sealed/${it.draw(3)}`, Items: blanks(2), Sealed };
  it.run({ $case: "WriteVariable", value: WriteVariable.create({ Variable }) });
}

function queue(it: Recorder): void {
  const Owed = { Queued: { Region: "eu", Status: "waiting" }, RequestID: it.random.id(), Request: it.random.bytes(9) };
  it.run({ $case: "QueueWrite", value: QueueWrite.create({ Owed }) });
  const move = { ID: it.pick([...it.state.queuedWrites.keys()]) ?? "", Status: it.pick(["", "sent", "done"]) ?? "" };
  it.run({ $case: "MoveQueuedWrite", value: MoveQueuedWrite.create(move) });
  const Kind = { $case: "RefuseQueuedWrite", value: { Refusal: { Code: "refused", Message: "expired" } } } as const;
  it.entry([Command.create({ RequestID: it.random.id(), RememberLong: true, Kind })]);
}

/** Splits a command into two chunks, and sometimes omits the last. */
function pieces(it: Recorder): void {
  const Cut = it.random.id();
  const Kind = { $case: "ReconcileSummaries", value: {} } as const;
  const bytes = Command.encode(Command.create({ RequestID: Cut, Kind })).finish();
  it.run({ $case: "CommandPiece", value: { Cut, Number: 0, Bytes: bytes.subarray(0, 9), Last: false } }, "");
  if (it.draw(2) === 0) return;
  it.run({ $case: "CommandPiece", value: { Cut, Number: 1, Bytes: bytes.subarray(9), Last: true } }, Cut);
}

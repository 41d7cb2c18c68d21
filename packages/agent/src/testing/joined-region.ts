// An in-process region whose server has joined an installation, with a real roster on disk.
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ServerSecret } from "@steppe/api";
import { createInstallation, JoinedMachine, MachineFolder, Receipts } from "@steppe/machines";
import { AclToken, ChangeAcl, Machine } from "@steppe/proto";
import { createClock } from "@steppe/runtime";
import { createStepClock, type StepClock } from "@steppe/runtime/internal";
import { type HttpAnswer, type HttpRegion, openHttpRegion } from "./http-region.ts";

export interface JoinedRegion extends AsyncDisposable {
  readonly region: HttpRegion;
  /** The server `first.global`. */
  readonly machine: JoinedMachine;
  /** Times the wait for other servers' receipts. */
  readonly receiptClock: StepClock;
  /** Sends a request with a global management token. */
  call(...request: Parameters<HttpRegion["call"]>): Promise<HttpAnswer>;
  /** Puts a machine on the roster: by default, a node of this region. */
  add(fields: Partial<Machine>): Machine;
}

export async function openJoinedRegion(): Promise<JoinedRegion> {
  const dataDir = mkdtempSync(join(tmpdir(), "steppe-joined-"));
  const folder = new MachineFolder(dataDir);
  const Addresses = { Http: "127.0.0.1:4646", Grpc: "127.0.0.1:4647", Gossip: "127.0.0.1:4648" };
  const clock = createClock();
  await createInstallation(folder, { Name: "first", Region: "global", Addresses, Servers: 1 }, clock.wallNs());
  const machine = new JoinedMachine(folder);
  const receiptClock = createStepClock();
  const joined = { machine, receipts: new Receipts(machine, receiptClock), secret: new ServerSecret(machine) };
  const region = await openHttpRegion({ acl: true, keyring: true, joined });
  const token = AclToken.create({ AccessorID: randomUUID(), SecretID: randomUUID(), Type: "management", Global: true });
  await region.run({ $case: "ChangeAcl", value: ChangeAcl.create({ Put: { Tokens: [token] } }) });
  return {
    region,
    machine,
    receiptClock,
    call: (method, url, body, headers) =>
      region.call(method, url, body, { "X-Nomad-Token": token.SecretID, ...headers }),
    add(fields) {
      const value = Machine.create({
        ID: randomUUID(),
        Role: "node",
        Region: "global",
        JoinTime: clock.wallNs(),
        ...fields,
      });
      machine.roster.add([{ $case: "Machine", value }]);
      return value;
    },
    async [Symbol.asyncDispose]() {
      await region.close();
      machine[Symbol.dispose]();
      rmSync(dataDir, { recursive: true });
    },
  };
}

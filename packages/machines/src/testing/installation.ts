// Machines in this process, with real TLS and gRPC on loopback, and a map in place of a region's log.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger as logger } from "@steppe/model";
import { listenForGrpc, serveEnrollment, TlsIdentity } from "@steppe/rpc";
import { createClock } from "@steppe/runtime";
import { onTestFinished } from "vitest";
import type { Applicant } from "../admission.ts";
import { Enroller, type EnrollerLog } from "../enroller.ts";
import { MachineFolder } from "../folder.ts";
import { type HeldToken, parseToken, type TokenOrder } from "../join-token.ts";
import { JoinedMachine } from "../joined-machine.ts";
import { Receipts } from "../receipts.ts";
import { createInstallation, joinInstallation } from "../set-up.ts";
import { Upkeep } from "../upkeep.ts";

export const clock = createClock();
const addressesAt = (port: number) => ({ Http: "127.0.0.1:1", Grpc: `127.0.0.1:${port}`, Gossip: "127.0.0.1:1" });

export interface TestMachine {
  readonly machine: JoinedMachine;
  readonly receipts: Receipts;
  /** Resolves with the reason, once the machine has learned that it was removed. */
  readonly removed: Promise<string>;
  /** Resolves when the certificate has been renewed for the first time. */
  readonly renewed: Promise<void>;
  /** A server's. */
  token(role: TokenOrder["role"], order?: Partial<TokenOrder>): HeldToken;
  stop(): Promise<void>;
}

export function newFolder(): MachineFolder {
  const dataDir = mkdtempSync(join(tmpdir(), "steppe-machine-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  return new MachineFolder(dataDir);
}

export class TestInstallation {
  readonly #claims = new Map<string, string>();
  readonly #log: EnrollerLog = {
    claim: async (name, claimant) => {
      if (!this.#claims.has(name)) this.#claims.set(name, claimant);
      return this.#claims.get(name) === claimant;
    },
    createAclToken: async (_name, requestId) => `secret of ${requestId}`,
  };

  async init(Name = "first"): Promise<TestMachine> {
    const folder = newFolder();
    await createInstallation(folder, { Name, Region: "us", Addresses: addressesAt(1), Servers: 3 }, clock.wallNs());
    return await this.start(folder);
  }

  /** Joins without starting. */
  async enroll(token: HeldToken, applicant: Partial<Applicant>, folder = newFolder()): Promise<MachineFolder> {
    const onWait = () => undefined;
    await joinInstallation(folder, {
      token,
      applicant: () => ({ Addresses: addressesAt(1), ...applicant }),
      onWait,
      clock,
    });
    return folder;
  }

  async join(token: HeldToken, Name: string, Region = ""): Promise<TestMachine> {
    return await this.start(await this.enroll(token, { Name, Region }));
  }

  /** A server listens on a new port at each start. */
  async start(folder: MachineFolder): Promise<TestMachine> {
    const machine = new JoinedMachine(folder);
    const receipts = new Receipts(machine, clock);
    const enrollment = serveEnrollment(
      new Enroller({ machine, receipts, log: this.#log, authoritativeRegion: "us", clock, logger }),
      () => true,
      logger,
    );
    const tls = new TlsIdentity(folder.material(), { ownerOf: machine.ownerOf });
    const listener = await listenForGrpc({ host: "127.0.0.1", port: 0, tls, enroll: enrollment.take, logger });
    if (machine.self.Role === "server") machine.update({ Addresses: addressesAt(listener.port) });
    const [removed, renewed] = [Promise.withResolvers<string>(), Promise.withResolvers<void>()];
    const stopping = new AbortController();
    const upkeep = new Upkeep({
      machine,
      receipts,
      removed: removed.resolve,
      renewed: async () => renewed.resolve(),
      clock,
      logger,
    });
    const running = upkeep.run(stopping.signal);
    const stop = async () => {
      if (stopping.signal.aborted) return;
      stopping.abort();
      listener.close();
      enrollment.close();
      await running;
      machine[Symbol.dispose]();
    };
    onTestFinished(stop);
    const token: TestMachine["token"] = (role, order) =>
      parseToken(machine.createToken({ role, region: machine.self.Region, ...order }, clock.wallNs()).text);
    return { machine, receipts, removed: removed.promise, renewed: renewed.promise, token, stop };
  }
}

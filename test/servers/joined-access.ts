// Machines that join with tokens, each a process at a loopback address of its own, and calls to them.
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { initMachine, joinMachine, type SetUp, type SetUpOptions } from "@steppe/agent/set-up";
import { JoinedMachine, MachineFolder, parseToken, redeem } from "@steppe/machines";
import { type Channels, createChannels, TlsIdentity } from "@steppe/rpc";
import { createClock } from "@steppe/runtime";
import { recordingLogger } from "@steppe/runtime/internal";
import type { Process } from "../support/process.ts";
import { startSteppe } from "../support/steppe.ts";

const SERVER_OPTIONS = "federation { relay = true }";
const NODE_OPTIONS = 'plugin "raw_exec" {\n  config { enabled = true }\n}';

export interface Reply {
  readonly status: number;
  readonly text: string;
  readonly index: string;
}

export class TestMachine {
  readonly host: string;
  readonly setUp: SetUp;
  readonly folder: MachineFolder;
  readonly process: Process;

  /** Without a token, it begins an installation. */
  static async start(
    root: string,
    name: string,
    host: string,
    token?: string,
    more: Partial<SetUpOptions> = {},
  ): Promise<TestMachine> {
    const options = {
      configDir: join(root, name, "etc"),
      dataDir: join(root, name, "data"),
      name,
      advertise: host,
      ...more,
    };
    const setUp = await (token ? joinMachine(parseToken(token), options, () => undefined) : initMachine(options));
    writeFileSync(join(options.configDir, "test.hcl"), setUp.self.Role === "server" ? SERVER_OPTIONS : NODE_OPTIONS);
    const process = await startSteppe(["agent", "-log-json", "-config", options.configDir]);
    await process.line(({ msg }) => msg === "agent started");
    return new TestMachine(host, setUp, process);
  }

  private constructor(host: string, setUp: SetUp, process: Process) {
    [this.host, this.setUp, this.process] = [host, setUp, process];
    this.folder = new MachineFolder(setUp.dataDir);
  }

  get id(): string {
    return this.setUp.self.ID;
  }

  /** Works with the machine's files, as root on it can. */
  asRoot<T>(work: (machine: JoinedMachine) => T): T {
    using machine = new JoinedMachine(this.folder);
    return work(machine);
  }

  /** A token that its set-up has printed. */
  token(role: string): string {
    return this.setUp.tokens.find(({ record }) => record.Role === role)?.text ?? "";
  }

  /** gRPC connections with this machine's certificate. */
  channels(): Channels {
    const tls = new TlsIdentity(this.folder.material(), { verifyNames: true, minVersion: "TLSv1.2" });
    return createChannels({ clock: createClock(), logger: recordingLogger(), tls });
  }

  /** `route` is a method and a path. */
  http(route: string, token: string, body?: object): Promise<Reply> {
    const [method, path] = route.split(" ");
    const options = { method, ca: readFileSync(this.folder.caFile), headers: { "X-Nomad-Token": token } };
    // A node's certificate has no addresses.
    const anyHost = this.setUp.self.Role === "node" && { checkServerIdentity: () => undefined };
    return new Promise((resolve, reject) => {
      request(`https://${this.host}:4646${path}`, { ...options, ...anyHost, agent: false }, (response) => {
        const head = { status: response.statusCode ?? 0, index: String(response.headers["x-nomad-index"]) };
        text(response).then((it) => resolve({ ...head, text: it }), reject);
      })
        .on("error", reject)
        .end(body && JSON.stringify(body));
    });
  }
}

/** Resolves with the secret of a management token. */
export async function logIn(token: string, key: string, Name: string): Promise<string> {
  const options = { token: parseToken(token), key, applicant: () => ({ Name }), onWait: () => undefined };
  return (await redeem({ ...options, clock: createClock() })).AclToken;
}

// A rolling upgrade of three servers that run their own NATS, as docs/operating/upgrades.md describes it, under writes.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Writer } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { createAuthority } from "@steppe/runtime/certificates";
import { DEADLINE_MS, eventually, until } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { expectVariables, put, startAll, untilReplicas } from "../servers/replicated.ts";
import { call } from "../support/api.ts";
import type { Machine } from "../support/machines.ts";
import { bundledRelease, PREVIOUS } from "./releases.ts";
import { type Command, machinesOf } from "./site.ts";

/** Creates one variable after another, through each server in turn. */
export class SteadyWrites implements AsyncDisposable {
  readonly #paths: string[] = [];
  readonly #writer: Writer;

  constructor(servers: readonly string[], token?: string) {
    this.#writer = new Writer({
      servers,
      token,
      startAt: "next",
      pauseMs: 100,
      retryForMs: DEADLINE_MS,
      write: async (client, n) => {
        // With `cas=0`, a write that took effect twice is refused.
        const sent = await client.send("PUT", `/v1/var/during/${n}?cas=0`, { Items: { n: String(n) } });
        if (sent.outcome === "ok") this.#paths.push(`during/${n}`);
        return sent;
      },
    });
  }

  async more(): Promise<void> {
    const wanted = this.#paths.length + 3;
    await until("three more writes", () => this.#paths.length >= wanted);
  }

  /** Checks that no write failed, and returns the variables' paths. */
  async finish(): Promise<string[]> {
    await this.#writer.stop(DEADLINE_MS);
    expect(this.#writer.writes.filter(({ outcome }) => outcome !== "ok")).toEqual([]);
    return this.#paths;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#writer[Symbol.asyncDispose]();
  }
}

/** Every server, old or new, sees one NATS cluster in which all three replicas are current. */
async function untilOneCluster(three: readonly Machine[]): Promise<void> {
  for (const asked of three) await untilReplicas([asked, ...three.filter((it) => it !== asked)]);
}

/** A `tls` block with which the servers authenticate each other by certificate, instead of by a shared key. */
async function tlsBlock(folder: string): Promise<string> {
  const [authority, name] = [await createAuthority("test", 1), "server.global.nomad"];
  const { cert, key } = await authority.sign({ commonName: name, dnsNames: [name], ipAddresses: [], days: 1 });
  const files = Object.entries({ ca_file: authority.cert, cert_file: cert, key_file: key }).map(([option, text]) => {
    writeFileSync(join(folder, option), text);
    return `${option} = "${join(folder, option)}"`;
  });
  return `tls {\n rpc = true\n ${files.join("\n")}\n}`;
}

interface Upgrade {
  /** When the log's leader is upgraded. */
  readonly turn: "first" | "last";
  readonly credential: "a key" | "TLS";
}

/** With a rollback, and a crash before and after the raise. No write may fail, be lost, or take effect twice. */
export async function expectRollingUpgrade({ turn, credential }: Upgrade): Promise<void> {
  const [old, current] = [bundledRelease(PREVIOUS), await steppeCommand()];
  const commands = new Map<string, Command>();
  await using machines = machinesOf((name) => commands.get(name) ?? old);
  const three = await machines.three("global", credential === "TLS" ? await tlsBlock(machines.folder) : "");
  await startAll(three);
  await put(three[0], "before");
  const leader = await untilReplicas(three);
  const followers = three.filter((it) => it !== leader);
  const [a, b, c] = (turn === "first" ? [leader, ...followers] : [...followers, leader]) as typeof three;

  await using writes = new SteadyWrites(three.map(({ http }) => http));
  /** While the machine is away, the two others must be a majority together, whatever their versions. */
  const restart = async (machine: Machine, steppe: Command, how: "stop" | "crash" = "stop") => {
    await machine[how]();
    for (const other of three.filter((it) => it !== machine)) await put(other, `without/${machine.name}`);
    await writes.more();
    commands.set(machine.name, steppe);
    await machine.start();
    await untilOneCluster(three);
    await writes.more();
  };

  await restart(a, current);
  for (const steppe of [old, current]) await restart(a, steppe);
  await restart(b, current);
  await restart(a, current, "crash");
  await restart(c, current);
  const isRaised = ({ msg }: { msg: string }) => msg === "raised the log version";
  await Promise.any(three.map(({ process }) => process.line(isRaised)));
  for (const { http } of three) {
    await eventually("the region tolerates a failure", async () => {
      const { body } = await call("GET", `${http}/v1/operator/autopilot/health`);
      expect(body).toMatchObject({ Healthy: true, FailureTolerance: 1 });
    });
  }
  await restart(b, current, "crash");

  const acknowledged = ["before", ...(await writes.finish())];
  for (const machine of three) await expectVariables(machine, acknowledged);
  expect(JSON.stringify(three.map(({ process }) => process.lines))).not.toMatch(/state digest|rebuilding the region/);
}

// Two healthy regions under a real Prometheus, which evaluates the alerts of the manual.
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { OLD_KEY, ok } from "../servers/keyring.ts";
import { put, startAll } from "../servers/replicated.ts";
import { TEST_DRIVERS } from "../support/jobs.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { type Prometheus, startPrometheus } from "../support/prometheus.ts";
import { startSteppe } from "../support/steppe.ts";
import { tableRows } from "./table-rows.ts";

/** The expression of each alert that the manual advises, by name. */
export const ALERTS: ReadonlyMap<string, string> = new Map(
  tableRows("operating/operations.md", "What to alert on").map(([name = "", expression = ""]) => [name, expression]),
);

/** No alert is about read replicas, which would copy each large job three times. */
const CLIENT = `client { enabled = true }
  federation { follow = [] }
  ${TEST_DRIVERS}
  server {
    min_heartbeat_ttl      = "1s"
    heartbeat_grace        = "3s"
    failover_heartbeat_ttl = "5s"
  }`;

export class MonitoredRegions {
  /** Three servers that run their own NATS. The last is also a node. */
  readonly us: readonly [Machine, Machine, Machine];
  /** One server on an embedded log, which is also a node. It has a configured wrapping key, and a variable. */
  readonly eu: Machine;
  readonly prometheus: Prometheus;
  readonly #environments: Map<string, NodeJS.ProcessEnv>;

  private constructor(
    us: MonitoredRegions["us"],
    eu: Machine,
    prometheus: Prometheus,
    environments: Map<string, NodeJS.ProcessEnv>,
  ) {
    this.us = us;
    this.eu = eu;
    this.prometheus = prometheus;
    this.#environments = environments;
  }

  static async start(cleanup: AsyncDisposableStack): Promise<MonitoredRegions> {
    const environments = new Map<string, NodeJS.ProcessEnv>();
    const launch = (file: string) =>
      startSteppe(["agent", "-log-json", "-config", file], {
        XDG_STATE_HOME: dirname(file),
        ...environments.get(file),
      });
    const machines = cleanup.use(new Machines(launch));
    const [us, eu] = [await machines.three("us", CLIENT), await machines.add("eu-1")];
    for (const machine of us.slice(0, 2)) appendFileSync(machine.file, "client { enabled = false }\n");
    const join = `server { join = ["127.0.0.1:${us[0].ports.rpc}"] }`;
    eu.configure("eu", 1, [], `${CLIENT}\n${join}\nkeyring "aead" { key = "${OLD_KEY}" }`);
    const agents = [...us, eu].map((it) => ({ port: it.ports.http, region: it === eu ? "eu" : "us" }));
    const prometheus = cleanup.use(await startPrometheus(machines.folder, agents));
    await startAll([...us, eu]);
    await put(eu, "before");
    await eventually(async () => expect(await ok(us[0], "GET", "regions")).toEqual(["eu", "us"]));
    return new MonitoredRegions(us, eu, prometheus, environments);
  }

  /** Restarts a machine with an edited configuration file or more environment variables, until the result is disposed of. */
  async restart(
    machine: Machine,
    edit: (hcl: string) => string,
    env: NodeJS.ProcessEnv = {},
  ): Promise<AsyncDisposable> {
    const original = readFileSync(machine.file, "utf8");
    const restart = async (hcl: string, environment: NodeJS.ProcessEnv) => {
      await machine.stop();
      writeFileSync(machine.file, hcl);
      this.#environments.set(machine.file, environment);
      await machine.start();
    };
    await restart(edit(original), env);
    return { [Symbol.asyncDispose]: () => restart(original, {}) };
  }

  /** Waits until the alert fires for a region, or for one server. */
  async untilFires(alert: string, where: "us" | "eu" | Machine): Promise<void> {
    const labels = typeof where === "string" ? { region: where } : { instance: new URL(where.http).host };
    await eventually(`${alert} fires`, async () => {
      expect(await this.prometheus.query(ALERTS.get(alert) ?? "")).toContainEqual(expect.objectContaining(labels));
    });
  }

  /** Waits until no alert fires on fresh samples of all agents, but for the one that the manual says always fires in `eu`. */
  async untilSilent(): Promise<void> {
    const { prometheus } = this;
    await eventually("no alert fires", async () => {
      await prometheus.forget();
      // A range function needs two samples.
      await eventually(async () => expect(await prometheus.query("count_over_time(up[1m]) > 1")).toHaveLength(4));
      const firing = await Promise.all(
        [...ALERTS].map(async ([name, it]) => (await prometheus.query(it)).map(({ region }) => `${name} ${region}`)),
      );
      expect(firing.flat()).toEqual(["NoFailureTolerance eu"]);
    });
  }
}

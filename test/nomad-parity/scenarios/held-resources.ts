// A static port stays taken until its task has ended. Each task records its start and its end in a shared file.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import { type JobParts, ON_FIRST_NODE, unloggedJobFile } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

/** Jobs with one static port, whose tasks do not end after their kill signal until `release` is called. */
class PortUsers {
  readonly #s: Session;
  readonly #group: string;
  readonly #record: string;

  constructor(s: Session, port: number) {
    this.#s = s;
    this.#group = `${ON_FIRST_NODE}\nupdate { max_parallel = 0 }\nnetwork {\nport "http" { static = ${port} }\n}`;
    this.#record = join(s.system.folder, `${s.namespace}.record`);
    writeFileSync(this.#record, "");
    writeFileSync(`${this.#record}.hold`, "");
  }

  /** Resolves with the job's evaluation once the scheduler has processed it. */
  async run(parts: JobParts): Promise<Json> {
    const end = `echo signal >> $R; while [ -e $R.hold ]; do sleep 0.1; done; echo end >> $R; exit`;
    const script = `R=${this.#record}; trap '${end}' INT TERM; echo start >> $R; while :; do sleep 0.1; done`;
    const { EvalID } = await this.#s.register(
      unloggedJobFile({ ...parts, script, group: this.#group, task: 'kill_timeout = "30s"' }),
    );
    return await this.#s.until(`/v1/evaluation/${EvalID}`, ({ Status }) => Status !== "pending");
  }

  /** If the port is taken on 127.0.0.1, Nomad gives it out again on ::1. Steppe uses one address of a network. */
  async takeSecondAddress(): Promise<void> {
    if (this.#s.system.name !== "Nomad") return;
    const { ID } = (await this.#s.api("GET", "/v1/nodes")).find((it: Json) => it.Name === "east-client-1");
    const { NodeNetworks } = (await this.#s.api("GET", `/v1/node/${ID}`)).NodeResources;
    if (NodeNetworks.flatMap((it: Json) => it.Addresses ?? []).length === 1) return;
    await this.#s.register(unloggedJobFile({ id: "filler", group: this.#group }));
    await this.#s.until("/v1/job/filler/allocations", (all) => all.length > 0);
  }

  release(): void {
    rmSync(`${this.#record}.hold`);
  }

  /** Resolves with the recorded events, once there are `count`. */
  async events(count: number): Promise<string[]> {
    return await until(`${count} events are recorded`, () => {
      const events = readFileSync(this.#record, "utf8").split("\n").filter(Boolean);
      return events.length >= count && events;
    });
  }
}

/** Runs the job "app", lets `stop` stop it, and runs `next` while the task is stopping. */
function handOver(port: number, first: JobParts, stop: (s: Session) => Promise<unknown>, next: JobParts): Scenario {
  return async (s) => {
    const users = new PortUsers(s, port);
    await users.run(first);
    await users.events(1);
    await users.takeSecondAddress();
    await stop(s);
    await users.events(2);
    const { FailedTGAllocs } = await users.run(next);
    s.observe("nodes without room", FailedTGAllocs?.g.NodesExhausted ?? 0);
    users.release();
    s.observe("events", await users.events(4));
  };
}

const stop = (s: Session) => s.api("DELETE", "/v1/job/app");
const scaleDown = (s: Session) => s.api("POST", "/v1/job/app/scale", { Count: 0, Target: { Group: "g" } });

// An update with a static port is left out: Nomad places nothing on a node while two of its allocations have one port,
// which would disturb the scenarios that run meanwhile.
export const scenarios: Scenarios = {
  "held-port-stop-and-run": handOver(18_301, {}, stop, {}),
  "held-port-other-job": handOver(18_302, {}, stop, { id: "other" }),
  "held-port-scale-down-and-up": handOver(18_303, {}, scaleDown, {}),
  "held-port-system-job": handOver(18_304, { type: "system" }, stop, { type: "system" }),
};

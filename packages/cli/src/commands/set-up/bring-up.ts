// Starts the agent of a machine that has been set up, unless it runs, and waits until it is up.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { loadConfig } from "@steppe/agent";
import type { SetUp } from "@steppe/agent/set-up";
import { JoinedMachine, MachineFolder } from "@steppe/machines";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { print } from "../../output/print.ts";
import { Background } from "./background.ts";
import { type Health, ownHealth } from "./own-health.ts";
import { agentCommand, type Supervisor } from "./supervisor.ts";
import { Systemd } from "./systemd.ts";

/** A server's first start may download nats-server. */
const PATIENCE_MS = 180_000;
const POLL_MS = 200;
/** A start that takes its usual time needs no comment. */
const QUIET_MS = 3000;

export interface BringUpOptions {
  readonly starts: boolean;
  /** Whether the command was run for new tokens, which must also work in a region that is down. */
  readonly isForTokens: boolean;
}

export async function bringUp(setUp: SetUp, { starts, isForTokens }: BringUpOptions): Promise<void> {
  const configDir = dirname(setUp.configFile);
  const folder = new MachineFolder(setUp.dataDir);
  const applied = new AppliedSetUp(setUp, folder);
  const { config } = await loadConfig([configDir]);
  if (!starts) return print(`To start the agent, run: ${agentCommand(configDir)}`);
  const health = () => ownHealth(config, folder);
  const background = new Background(configDir, setUp.dataDir);
  const supervisor = Systemd.isUsable && background.pid() === undefined ? new Systemd(configDir) : background;
  if (supervisor.pid() === undefined && (await health()) !== undefined) {
    const next = applied.isOutdated ? "Restart it, because the set-up has changed." : "It is left as it is.";
    applied.save();
    return print(`The agent runs already, but this command did not start it. ${next}`);
  }
  supervisor.install();
  if (supervisor.pid() !== undefined && applied.isOutdated) {
    print("Stopping the agent, because the set-up has changed …");
    await supervisor.stop();
  }
  applied.save();
  if (supervisor.pid() === undefined) {
    print("Starting the agent …");
    supervisor.start();
  }
  const lacksServers = setUp.self.Role === "server" && setUp.missingServers > 0;
  const needsOthers = (lacksServers || isForTokens) && hasOtherServers(folder);
  const { ok, message } = await untilUp(supervisor, health, needsOthers);
  const waits = lacksServers ? "waits for the region's other servers" : "runs, but is not healthy";
  print(`The agent ${ok ? "is healthy" : waits}${message === "" || message === "starting" ? "" : `: ${message}`}.`);
  print(supervisor.advice);
}

/** The set-up that the agent last got. It is on disk, so that the repeat of an interrupted command still restarts it. */
class AppliedSetUp {
  readonly isOutdated: boolean;
  readonly #file: string;
  readonly #digest: string;

  constructor({ configFile, isRepeat }: SetUp, folder: MachineFolder) {
    this.#file = join(folder.path, "applied.sha256");
    this.#digest = createHash("sha256").update(readFileSync(configFile)).update(folder.authorityHash).digest("hex");
    const saved = unlessMissing(() => readFileSync(this.#file, "utf8"));
    this.isOutdated = saved === undefined ? !isRepeat : saved !== this.#digest;
  }

  save(): void {
    writeAtomic(this.#file, this.#digest);
  }
}

function hasOtherServers(folder: MachineFolder): boolean {
  using machine = new JoinedMachine(folder);
  return machine.roster.servers(machine.self.Region).length > 1;
}

/** `needsOthers`: any answer will do, because only other machines can make this agent healthy. */
async function untilUp(
  supervisor: Supervisor,
  ask: () => Promise<Health | undefined>,
  needsOthers: boolean,
): Promise<Health> {
  const [pid, startMs] = [supervisor.pid(), performance.now()];
  const failure = (what: string) => new Error(`${what}\nThe end of its log:\n${supervisor.lastLogLines()}`);
  for (let said = ""; ; await sleep(POLL_MS)) {
    const health = await ask();
    if (pid === undefined || supervisor.pid() !== pid)
      throw failure("the agent has stopped. Correct the cause, and repeat this command.");
    if (health !== undefined && (health.ok || needsOthers)) return health;
    const [state, waitedMs] = [health?.message ?? "it does not answer yet", performance.now() - startMs];
    if (waitedMs > PATIENCE_MS)
      throw failure(`the agent is not up after ${PATIENCE_MS / 60_000} minutes: ${state}. ${supervisor.advice}`);
    if (state === said || waitedMs < QUIET_MS) continue;
    print(`Waiting for the agent: ${state}`);
    said = state;
  }
}

// Starts the agent of a machine that has been set up, unless it runs, and waits until it is up.
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { loadConfig } from "@steppe/agent";
import type { SetUp } from "@steppe/agent/set-up";
import { JoinedMachine, MachineFolder } from "@steppe/machines";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { provideNatsServer } from "@steppe/runtime/nats-binary";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { print } from "../../output/print.ts";
import { Background } from "./background.ts";
import { type Health, ownHealth } from "./own-health.ts";
import { agentCommand, type Supervisor } from "./supervisor.ts";
import { Systemd } from "./systemd.ts";

/** A server may have a long log to replay. */
const PATIENCE_MS = 180_000;
const POLL_MS = 200;
const PROGRESS_MS = 3000;
const PROGRESS_LINES = 3;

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
    if (setUp.self.Role === "server" && (setUp.missingServers > 0 || hasOtherServers(folder)))
      await fetchNats(supervisor);
    print("Starting the agent …");
    supervisor.start();
  }
  const lacksServers = setUp.self.Role === "server" && setUp.missingServers > 0;
  const needsOthers = (lacksServers || isForTokens) && hasOtherServers(folder);
  const isHealthy = (await untilUp(supervisor, health, needsOthers)) === "healthy";
  const waits = lacksServers ? "waits for the region's other servers" : "runs, but is not healthy: its log says why";
  print(`The agent ${isHealthy ? "is healthy" : waits}.`);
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

/** The agent would do this too, but a first server only once another joins, and a service without the operator's proxy. */
async function fetchNats({ cacheHome }: Supervisor): Promise<void> {
  if (cacheHome !== undefined) process.env.XDG_CACHE_HOME = cacheHome;
  const found = await provideNatsServer({ clustered: true, onProgress: print });
  if (found.path === undefined) print(`Warning: a region of several servers needs nats-server. ${found.reason}`);
}

/** After `-force`, the others are not on the roster yet, but the server's NATS node shows that there are some. */
function hasOtherServers(folder: MachineFolder): boolean {
  using machine = new JoinedMachine(folder);
  return machine.roster.servers(machine.self.Region).length > 1 || existsSync(join(folder.path, "../server/nats"));
}

/** `needsOthers`: any answer will do, because only other machines can make this agent healthy. */
async function untilUp(
  supervisor: Supervisor,
  ask: () => Promise<Health | undefined>,
  needsOthers: boolean,
): Promise<Health> {
  const [pid, startMs] = [supervisor.pid(), performance.now()];
  const failure = (what: string) => new Error(`${what}\nThe end of its log:\n${supervisor.lastLogLines()}`);
  const said = new Set<string | undefined>();
  for (let saidMs = startMs; ; await sleep(POLL_MS)) {
    const health = await ask();
    if (pid === undefined || supervisor.pid() !== pid)
      throw failure("the agent has stopped. Correct the cause, and repeat this command.");
    if (health === "healthy" || (health !== undefined && needsOthers)) return health;
    if (performance.now() - startMs > PATIENCE_MS)
      throw failure(`the agent is not healthy after ${PATIENCE_MS / 60_000} minutes. ${supervisor.advice}`);
    if (performance.now() - saidMs < PROGRESS_MS) continue;
    // Without an ACL token, the agent's health gives no reason. nats-server's own lines name no cause.
    const own = supervisor.lastLogLines().replace(/^.*"nats":true.*$/gm, "");
    const messages = [...own.matchAll(/"msg":("(?:[^"\\]|\\.)*")/g)].map(([, text]) => text);
    for (const text of messages.slice(-PROGRESS_LINES)) {
      if (!said.has(text)) print(`Waiting for the agent, which has logged ${text}`);
      said.add(text);
    }
    saidMs = performance.now();
  }
}

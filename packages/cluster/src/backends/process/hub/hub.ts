// The network of a cluster of processes with the `network` option. A helper process, the hub, runs the network
// (`hub-process.ts`). The processes connect to each other without a proxy, so the hub's packet emulator also implements
// the link faults `cut` and `slow`. With the `lossyDisks` option, the hub also has a mount namespace, in which it
// serves the processes' disks.
//
//   client -> API proxy -> hub -> agent      process -> bridge -> process      host -> hub -> task
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { createMutex } from "@steppe/concurrency";
import type { Disk, DiskChange, DiskOutcome, DiskRule, RuleHit } from "../../../disks/disks.ts";
import { reserveEntry } from "../../../folder/manifest.ts";
import { bundleFolder, nodeWithFfi } from "../../../host/command.ts";
import { ControlClient } from "../../../http/control-client.ts";
import { FOLDER_VARIABLE, HUB_ENTRY } from "../../../lifecycle/end-processes.ts";
import type { Links, Rule } from "../../../links/rules.ts";
import { NETWORK_NAMESPACE } from "../../../tasks/kernel-state.ts";
import { MOUNTED_DATA } from "../../../tasks/process-groups.ts";
import { until } from "../../../until.ts";
import { Run, type SavedRun } from "../run.ts";
import { type Commands, type Machine, SECRET_VARIABLE, STARTED } from "./protocol.ts";
import { checkFuse, checkPlatform, explainFailure, explainMountFailure } from "./requirements.ts";

/** What a new cluster daemon needs to adopt a running hub. Saved in the cluster's state file. */
export interface SavedHub {
  readonly process: SavedRun;
  readonly port: number;
  readonly secret: string;
  /**
   * The path of the hub's network namespace. /proc/PID/ns/net is unreliable, since the hub briefly enters other
   * namespaces.
   */
  readonly namespace: string;
}

export interface HubSetup {
  readonly folder: string;
  readonly latency: string | undefined;
  readonly lossyDisks: boolean;
  readonly saved: SavedHub | undefined;
}

interface Running {
  readonly run: Run;
  readonly saved: SavedHub;
  readonly client: ControlClient<Commands>;
}

const START_TIMEOUT_MS = 60_000;
/** Root skips the user namespace: it needs none, and could not run tasks as other users inside one. */
const IS_ROOT = process.getuid?.() === 0;

/** @internal */
export class Hub implements Links {
  /** Called if the hub exits unexpectedly, which permanently disconnects all processes. */
  onFailure = (): void => {};
  onWarning = (_text: string): void => {};
  readonly #setup: HubSetup;
  readonly #inOrder = createMutex();
  #current: Running | undefined;
  #rules: readonly Rule[] = [];
  #isClosed = false;

  constructor(setup: HubSetup) {
    this.#setup = setup;
    if (setup.saved !== undefined) this.#follow(new Run(setup.saved.process, this.#logFile), setup.saved);
  }

  get saved(): SavedHub | undefined {
    return this.#current?.saved;
  }

  /** Starts the hub unless it is running. If this machine cannot run a hub, the error suggests a remedy. */
  start(): Promise<void> {
    return this.#inOrder(async () => {
      if (this.#current === undefined) await this.#spawn();
    });
  }

  /** The command prefix that runs a program in the machine's namespace, even while the machine is down. */
  async commandIn(machine: Machine): Promise<readonly string[]> {
    await this.start();
    return this.launcher((await this.#running.client.call("attach", machine, false)).namespace);
  }

  /** Sets up the namespace and `disks` of a starting machine. `launcher` is the command prefix for its process. */
  async attach(
    machine: Machine,
    disks: readonly Disk[],
  ): Promise<{ readonly launcher: readonly string[]; readonly httpPort: number }> {
    await this.start();
    const { namespace, httpPort } = await this.#running.client.call("attach", machine, true);
    replaceLink(namespace, join(this.#setup.folder, machine.id, NETWORK_NAMESPACE));
    if (disks.length === 0) return { launcher: this.launcher(namespace), httpPort };
    await this.changeDisks(disks, { kind: "mount" }).catch((error: Error) =>
      Promise.reject(explainMountFailure(error)),
    );
    const { pid } = this.#running.saved.process;
    for (const { path } of disks.filter(({ isNode }) => isNode))
      replaceLink(`/proc/${pid}/root${path}`, join(path, "..", MOUNTED_DATA));
    // Entering a mount namespace changes the working directory to its root.
    const mounts = [`--mount=/proc/${pid}/ns/mnt`, "--", "env", "-C", process.cwd()];
    return { launcher: [...this.launcher(namespace).slice(0, -1), ...mounts], httpPort };
  }

  impairDisks(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]> {
    return this.#running.client.call("impairDisks", rules, halting);
  }

  changeDisks(disks: readonly Disk[], change: DiskChange): Promise<DiskOutcome> {
    return this.#running.client.call("changeDisks", disks, change);
  }

  /** The command prefix that runs a program in `namespace`. Default: the hub's namespace, which no fault affects. */
  launcher(namespace: string = this.#running.saved.namespace): string[] {
    const user = IS_ROOT ? [] : [`--user=/proc/${this.#running.saved.process.pid}/ns/user`, "--preserve-credentials"];
    return ["nsenter", ...user, `--net=${namespace}`, "--"];
  }

  setRules(rules: readonly Rule[], tested: readonly Rule[] = []): Promise<readonly string[]> {
    return this.#inOrder(async () => {
      const leaks = await this.#current?.client.call("setRules", rules, tested);
      this.#rules = rules;
      return leaks ?? [];
    });
  }

  async silence(machines: readonly string[], kill: () => Promise<unknown>): Promise<void> {
    try {
      await this.#running.client.call("unplug", machines);
    } finally {
      await kill();
    }
    if (await this.#running.client.call("mute", machines)) return;
    this.onWarning(
      "This kernel cannot destroy sockets (CONFIG_INET_DIAG_DESTROY), so peers still get a FIN after power-loss. Run the cluster in containers (-docker, or ContainerCluster).",
    );
  }

  async connect(host: string, port: number): Promise<Duplex> {
    return await this.#running.client.connect(host, port);
  }

  /** Sends SIGKILL synchronously, and resolves once the hub has exited. */
  async kill(): Promise<void> {
    const run = this.#current?.run;
    this.close();
    run?.signal("SIGKILL");
    await run?.exited;
  }

  /** Disconnects from the hub, which keeps running. */
  close(): void {
    this.#isClosed = true;
    this.#current = undefined;
  }

  get #running(): Running {
    if (this.#current === undefined) throw new Error("the cluster's network is not running");
    return this.#current;
  }

  get #logFile(): string {
    return join(this.#setup.folder, HUB_ENTRY, "log");
  }

  async #spawn(): Promise<void> {
    if (this.#isClosed) throw new Error("the cluster is closed");
    const { folder, latency, lossyDisks } = this.#setup;
    if (lossyDisks) checkFuse();
    checkPlatform();
    mkdirSync(reserveEntry(folder, HUB_ENTRY), { recursive: true });
    // Map the user to their own ID instead of root, so that the hub has capabilities, but agents and tasks do not.
    const user = IS_ROOT ? [] : ["unshare", "--user", "--map-current-user", "--keep-caps"];
    const mounts = lossyDisks ? ["unshare", "--mount", "--propagation=slave"] : [];
    const program = [...(await nodeWithFfi()), join(await bundleFolder(), "hub-process.js")];
    const secret = randomUUID();
    const env = { [FOLDER_VARIABLE]: folder, [SECRET_VARIABLE]: secret, NODE_OPTIONS: "" };
    const run = Run.spawn(
      [...user, ...mounts, ...program, ...(latency === undefined ? [] : [latency])],
      env,
      this.#logFile,
    );
    const started = () => run.log.read().find(({ msg }) => msg === STARTED);
    await until("the network is up", () => run.exit ?? started(), { timeoutMs: START_TIMEOUT_MS, pauseMs: 5 });
    if (run.exit !== undefined) throw explainFailure([...run.log.read().map(({ msg }) => msg), run.exit]);
    this.#follow(run, {
      process: run.saved,
      port: Number(started()?.port),
      secret,
      namespace: String(started()?.namespace),
    });
    if (this.#rules.length > 0) await this.#running.client.call("setRules", this.#rules, []);
  }

  #follow(run: Run, saved: SavedHub): void {
    if (run.exit !== undefined) return;
    const client = new ControlClient<Commands>("the cluster's network", saved.port, saved.secret);
    this.#current = { run, saved, client };
    void run.exited.then(() => {
      if (this.#current?.run !== run) return;
      this.#current = undefined;
      this.onFailure();
    });
  }
}

function replaceLink(target: string, path: string): void {
  rmSync(path, { force: true });
  symlinkSync(target, path);
}

// The containers that one node agent has created, identified by a label.
import { dockerLines, dockerLinesSync } from "../host/docker.ts";
import type { LiveTask } from "../process.ts";
import type { RunningContainer } from "../running.ts";
import { until } from "../until.ts";

const FORMAT = '{{.ID}} {{.State}} {{.Names}} {{.Label "com.hashicorp.nomad.alloc_id"}}';
/** The name prefix of a pause container, which only holds a task group's network namespace. */
const PAUSE_PREFIX = "nomad_init_";
const REMOVE = ["rm", "--force", "--volumes"];
const SYNC_ATTEMPTS = 20;

export class TaskContainers {
  readonly #engine: readonly string[];
  readonly #list: readonly string[];

  /**
   * Each label is `name=value`. `engine` has the `docker` flags that select an engine other than the user's default.
   */
  constructor(labels: readonly string[], engine: readonly string[] = []) {
    this.#engine = engine;
    this.#list = [...engine, "ps", "--all", ...labels.map((it) => `--filter=label=${it}`)];
  }

  async list(): Promise<LiveTask[]> {
    return (await dockerLines(...this.#list, "--format", FORMAT)).flatMap((line): LiveTask[] => {
      const [instance = "", state = "", name = "", allocation = ""] = line.split(" ");
      if (name === PAUSE_PREFIX + allocation || !["running", "paused"].includes(state)) return [];
      const task = name.slice(0, name.lastIndexOf(`-${allocation}`));
      return [{ allocation, task, instance, state: state === "paused" ? "frozen" : "running" }];
    });
  }

  async findRunning(): Promise<RunningContainer[]> {
    const ids = await dockerLines(...this.#list, "--quiet", "--filter", "status=running");
    return ids.map((id) => ({ id, engine: this.#engine }));
  }

  /** Removes the containers, so that the agent starts their tasks afresh, and does not count them as failed. */
  async kill(): Promise<void> {
    await this.#apply(REMOVE);
  }

  async freeze(): Promise<void> {
    await this.#apply(["pause"], "--filter", "status=running");
  }

  async thaw(): Promise<void> {
    await this.#apply(["unpause"], "--filter", "status=paused");
  }

  /** Removes the containers synchronously, for exit handlers. */
  killSync(): void {
    for (let attempt = 1; ; attempt++) {
      const ids = dockerLinesSync([...this.#list, "--quiet"]);
      if (ids.length === 0) return;
      try {
        dockerLinesSync([...this.#engine, ...REMOVE, ...ids]);
      } catch (error) {
        if (attempt >= SYNC_ATTEMPTS) throw error;
      }
    }
  }

  /**
   * Repeats the command until no container matches, because Docker may still be executing the agent's last requests.
   */
  async #apply(command: readonly string[], ...filter: readonly string[]): Promise<void> {
    const find = (): Promise<string[]> => dockerLines(...this.#list, "--quiet", ...filter);
    let ids = await find();
    await until(`docker ${command[0]} of the node's containers`, async () => {
      if (ids.length === 0) return true;
      try {
        await dockerLines(...this.#engine, ...command, ...ids);
      } finally {
        ids = await find();
      }
      return ids.length === 0;
    });
  }
}

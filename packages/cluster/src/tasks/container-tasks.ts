// The tasks of a node agent that runs in a container: processes inside that container, and docker tasks in sibling
// containers.

import { dockerLines, dockerLinesSync, inspect, listContainers } from "../host/docker.ts";
import type { LiveTask } from "../process.ts";
import { TaskContainers } from "./task-containers.ts";

/** The label on a docker task that names its node agent's container. */
export const AGENT_LABEL = "steppe.agent_container";
/** Matches a task supervisor in `docker top`, by its first argument: the path of the task's exit status file. */
const SUPERVISOR = /^(\d+)\s+(\d+)\s.*? steppe-task .*?\/\.supervisor\/([0-9a-f-]{36})\/(.+?)\.\d+\.exit /;

/** `kill`, `freeze` and `thaw` act on docker tasks only. Other tasks are killed or paused with the node's container. */
export class ContainerNodeTasks extends TaskContainers {
  /** The docker tasks of singleton jobs. */
  readonly singletons: TaskContainers;
  readonly #container: string;

  constructor(containerName: string) {
    super([`${AGENT_LABEL}=${containerName}`]);
    this.singletons = new TaskContainers([`${AGENT_LABEL}=${containerName}`, "steppe.singleton=true"]);
    this.#container = containerName;
  }

  override async list(): Promise<LiveTask[]> {
    return (await Promise.all([this.#processes(), super.list()])).flat();
  }

  async #processes(): Promise<LiveTask[]> {
    const state = await this.#state();
    if (state === undefined) return [];
    // Unlike `exec`, `top` also works on a paused container.
    const lines = await dockerLines("top", this.#container, "-ww", "-eo", "pid,pgid,args").catch(async (error) => {
      if ((await this.#state()) === undefined) return [];
      throw error;
    });
    return lines.flatMap((line) => {
      const [, instance, group, allocation = "", task = ""] = SUPERVISOR.exec(line) ?? [];
      return instance !== undefined && instance === group ? [{ allocation, task, instance, state }] : [];
    });
  }

  async #state(): Promise<LiveTask["state"] | undefined> {
    const { status: state } = await inspect(this.#container);
    if (state === "paused") return "frozen";
    return state === "running" ? state : undefined;
  }
}

/** The arguments of `docker create` that let a node agent run docker tasks, as deploy/containers.yaml does. */
export function dockerJobsArguments(): string[] {
  return [
    "--user=0:0",
    "--cap-add=CHOWN",
    "--cap-add=DAC_OVERRIDE",
    "--cap-add=FOWNER",
    `--volume=${engineSocket()}:/var/run/docker.sock`,
    `--env=STEPPE_DOCKER_PUBLISH=${process.env.STEPPE_TASK_ADDRESS || "127.0.0.1"}`,
  ];
}

/** Whether a docker task publishes `port` on the host. `nodes` names the containers of the node agents to consider. */
export async function publishesPort(nodes: readonly string[], port: number): Promise<boolean> {
  const agents = await dockerLines("ps", `--filter=publish=${port}`, '--format={{.Label "steppe.agent_container"}}');
  return agents.some((it) => nodes.includes(it));
}

/** The Docker socket's path on the engine's host, which is a VM under Docker Desktop, and always on macOS. */
export function engineSocket(): string {
  if (process.env.STEPPE_DOCKER_SOCKET) return process.env.STEPPE_DOCKER_SOCKET;
  const host =
    process.env.DOCKER_HOST || dockerLinesSync(["context", "inspect", "--format={{.Endpoints.docker.Host}}"]).join("");
  const isHere = process.platform === "linux" && host.startsWith("unix://") && !host.includes("/.docker/desktop/");
  return isHere ? host.slice("unix://".length) : "/var/run/docker.sock";
}

/** Removes the docker tasks of every node whose container's name starts with `prefix`, even if that container is gone. */
export async function removeTaskContainers(prefix: string): Promise<void> {
  const nodes = (await listContainers({ label: [AGENT_LABEL] })).map(({ labels }) => labels[AGENT_LABEL] ?? "");
  for (const node of new Set(nodes)) if (node.startsWith(prefix)) new ContainerNodeTasks(node).killSync();
}

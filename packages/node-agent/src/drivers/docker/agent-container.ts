// Supports an agent that itself runs in a Docker container. Task containers are then siblings of the agent's container,
// and the engine knows neither the agent's paths nor its address, so each create request is translated here.
import { join, relative } from "node:path";
import { formatMovedPorts, type MovedPorts } from "@steppe/model";
import * as v from "valibot";
import { isInside } from "../../inside-dir.ts";
import { readIfThere } from "../../read-if-there.ts";
import * as is from "../../shape.ts";
import type { Engine } from "./engine.ts";
import { MOVED_PORTS_LABEL } from "./moved-ports.ts";
import type { PortBindings } from "./published-ports.ts";

export interface AgentContainer {
  readonly image: string;
  /** The network that the agent's container was created on. */
  readonly network: string;
  /** The network of the node's advertised address, if it differs from `network`. Tasks join both. */
  readonly advertisedNetwork: string | undefined;
  readonly mounts: readonly { readonly Source: string; readonly Destination: string }[];
  /** Labels to add to task containers, so that they can be found after the agent is gone. */
  readonly labels: Readonly<Record<string, string>>;
  /** The address of the engine's host on which ports are published. */
  readonly publishAddress: string;
}

/** The fields of a container create request that need translating. */
export interface CreateRequest {
  readonly Labels?: Readonly<Record<string, string>>;
  readonly HostConfig?: {
    readonly NetworkMode?: string | undefined;
    readonly Binds?: readonly string[];
    readonly Mounts?: readonly {
      readonly Type: string;
      readonly Source?: string;
      readonly Target?: string;
      readonly BindOptions?: object;
    }[];
    readonly PortBindings?: PortBindings;
  };
}

const INSPECTED = is.object({
  Name: is.name,
  Image: is.id,
  Config: is.object({ Labels: v.nullish(is.map(v.string())) }),
  HostConfig: is.object({ NetworkMode: is.name }),
  NetworkSettings: is.object({ Networks: v.nullish(is.map(is.object({ IPAddress: is.name }))) }),
  Mounts: v.array(is.object({ Source: v.string(), Destination: v.string() })),
});

/** Undefined if the agent does not run in a container. */
export function ownContainerId(): string | undefined {
  // The hostname need not be the container's ID, but /etc/hostname is mounted from a directory named after the ID.
  return /\/([0-9a-f]{64})\/\S*hostname \/etc\/hostname /.exec(readIfThere("/proc/self/mountinfo") ?? "")?.[1];
}

export async function inspectAgentContainer(
  engine: Engine,
  publishAddress: string,
  nodeAddress: string | undefined,
): Promise<AgentContainer> {
  const id = ownContainerId();
  if (id === undefined) throw new Error("STEPPE_DOCKER_PUBLISH is only for a node agent in a container: unset it");
  const { Name, Image, Config, HostConfig, NetworkSettings, Mounts } = is.checked(
    INSPECTED,
    await engine.get(`/containers/${id}/json`),
  );
  const labels = {
    "steppe.agent_container": Name.replace(/^\//, ""),
    "steppe.compose_project": Config.Labels?.["com.docker.compose.project"] ?? "",
  };
  const network = HostConfig.NetworkMode;
  const networks = Object.entries(NetworkSettings.Networks ?? {});
  const advertised = networks.find(([, { IPAddress }]) => IPAddress === nodeAddress)?.[0];
  const advertisedNetwork = networks.length > 1 && advertised !== network ? advertised : undefined;
  return { image: Image, network, advertisedNetwork, mounts: Mounts, labels, publishAddress };
}

export function asSibling(request: CreateRequest, agent: AgentContainer, moved: MovedPorts): CreateRequest {
  const { NetworkMode, Binds = [], Mounts = [], PortBindings = {} } = request.HostConfig ?? {};
  const HostConfig = {
    ...request.HostConfig,
    NetworkMode: NetworkMode === "default" || NetworkMode === "bridge" ? agent.network : NetworkMode,
    Binds: Binds.map((bind) => bind.replace(/^\/[^:]*/, (path) => enginePath(path, agent))),
    Mounts: Mounts.map((mount) => {
      const Source = mount.Type === "bind" && enginePath(mount.Source ?? "", agent);
      // The engine refuses private propagation below its own root, where volumes are.
      return Source && Source !== mount.Source ? { ...mount, Source, BindOptions: {} } : mount;
    }),
    PortBindings: Object.fromEntries(
      Object.entries(PortBindings).map(([port, bindings]) => [
        port,
        bindings.map(({ HostPort }) => ({
          HostIp: agent.publishAddress,
          HostPort: String(moved.get(Number(HostPort)) ?? HostPort),
        })),
      ]),
    ),
  };
  const Labels = { ...request.Labels, ...agent.labels, [MOVED_PORTS_LABEL]: formatMovedPorts(moved) };
  return { ...request, Labels, HostConfig };
}

/** Translates a path in the agent's container to the engine's host. A path outside all mounts is left unchanged. */
function enginePath(path: string, { mounts }: AgentContainer): string {
  const above = mounts.filter(({ Source, Destination }) => Source !== "" && isInside(Destination, path));
  const [mount] = above.sort((a, b) => b.Destination.length - a.Destination.length);
  return mount === undefined ? path : join(mount.Source, relative(mount.Destination, path));
}

// `cluster.service`: the instances of a service, at addresses that this machine reaches.
import { isIPv4 } from "node:net";
import { joinAddress } from "@steppe/model/address";
import { rejectUnknownOptions } from "./known-options.ts";
import type { PortForwards } from "./port-forwards.ts";
import { readRegion, runningServers } from "./servers.ts";
import type { ServiceTypos } from "./service-typos.ts";
import { agentOf, type JobTarget } from "./target.ts";

/** Options of `cluster.service`. */
export interface ServiceOptions {
  /** Default: all regions that have a running server. */
  readonly region?: string | undefined;
  /** Default: `default`. */
  readonly namespace?: string | undefined;
  /** With false, instances whose checks do not pass are listed too. Default: true. */
  readonly passing?: boolean | undefined;
}

/** One instance of a service, as its region lists it. */
export interface ServiceInstance {
  readonly region: string;
  /** The instance's node agent, such as `eu/client-1`, which can be the target of a fault. */
  readonly node: string;
  /** The allocation's ID. */
  readonly allocation: string;
  readonly tags: readonly string[];
  /** The `host:port` that the service API returns. This machine may have no route to it. */
  readonly address: string;
  /** With `port`: where this machine reaches the instance over TCP, regardless of network faults. */
  readonly host: string;
  readonly port: number;
  /** `http://host:port`. */
  readonly url: string;
}

interface Host extends JobTarget {
  readonly regions: readonly { readonly name: string }[];
  readonly network: object | undefined;
  readonly hasEnded: boolean;
  region(name: string): { readonly name: string };
}

export async function findInstances(
  cluster: Host,
  forwards: PortForwards,
  typos: ServiceTypos,
  name: string,
  options: ServiceOptions,
): Promise<ServiceInstance[]> {
  rejectUnknownOptions(options, ["region", "namespace", "passing"]);
  if (typeof name !== "string" || name === "") throw new Error("the name of a service must be a non-empty string");
  if (cluster.hasEnded) throw new Error("the cluster is closed");
  const { region: only, namespace = "default", passing = true } = options;
  const regions = (only === undefined ? cluster.regions : [cluster.region(only)]).map((it) => it.name);
  const running = regions.filter((region) => runningServers(cluster, region).length > 0);
  if (running.length === 0) throw new Error(`no server in ${regions.join(" or ")} is running`);

  const inRegion = async (region: string): Promise<ServiceInstance[]> => {
    const read = async (stale: boolean) => {
      const query = { passing: passing || undefined };
      const listed = await readRegion(cluster, region, "GET /v1/service/{id}", { id: name, namespace, stale, query });
      return [listed, await readRegion(cluster, region, "GET /v1/nodes", { stale })] as const;
    };
    // A stale read may miss what has just been registered, but succeeds even while the region's log is down.
    const [listed, nodes] = await read(false).catch(() => read(true));
    const instances = listed.map(async ({ Address, Port, NodeID, AllocID, Tags }): Promise<ServiceInstance> => {
      const nodeName = nodes.find(({ ID }) => ID === NodeID)?.Name ?? NodeID;
      const isRouted = cluster.network === undefined || !isIPv4(Address) || Address.startsWith("127.") || Port === 0;
      const [host, port] = isRouted ? [Address, Port] : ["127.0.0.1", await forwards.open(Address, Port)];
      return {
        region,
        node: agentOf(cluster, nodeName)?.id ?? nodeName,
        allocation: AllocID,
        tags: Tags ?? [],
        address: joinAddress(Address, Port),
        host,
        port,
        url: `http://${joinAddress(host, port)}`,
      };
    });
    return (await Promise.all(instances)).sort((a, b) =>
      `${a.node} ${a.address}`.localeCompare(`${b.node} ${b.address}`),
    );
  };
  const found = (await Promise.all(running.map(inRegion))).flat();
  await typos.check(cluster, { name, namespace, regions: running }, found.length > 0);
  return found;
}

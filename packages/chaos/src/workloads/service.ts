import type { JobSpec } from "@steppe/cluster";
import { callServer, runningServers } from "@steppe/cluster/jobs";
import { joinAddress } from "@steppe/model/address";
import { messageOf } from "@steppe/model/text";
import { COUNT, oneOf, TEXT } from "../schema/field-types.ts";
import { namespacesOf } from "../schema/job.ts";
import { composeServicesNamed, NO_REGION } from "../target/compose.ts";
import type { TargetProcess } from "../target/target.ts";
import { attemptWithin } from "./attempt.ts";
import type { ClientContext } from "./context.ts";
import type { PlannedProbe, ProbeClient, ProbeKind } from "./probe-kind.ts";
import { reach } from "./url.ts";

export const SERVICE_PROBE: ProbeKind<{ readonly service: string }> = {
  property: "service",
  fields: {
    service: ["service", TEXT],
    namespace: ["namespace", TEXT],
    protocol: ["protocol", oneOf(["http", "tcp"])],
    min_instances: ["minInstances", COUNT],
    region: ["region", TEXT],
    from: ["from", TEXT],
  },
  parse: (text) => (text.startsWith("service:") ? { service: text.slice("service:".length) } : undefined),
  defaultName: ({ service }) => `service:${service}`,
  plan(probe) {
    if (probe.minInstances === 0) throw new Error("min_instances must be at least 1");
    if (/^[\w.-]+$/.test(splitService(probe.service).name)) return probe;
    throw new Error("service must have the form NAME/PATH, such as shop/health");
  },
  createClient,
};

/**
 * Looks the service up again for each attempt. While no server of a region responds, it uses the region's last known
 * instances: tasks outlive their control plane, and so do the addresses that their clients have.
 */
function createClient(probe: PlannedProbe, context: ClientContext, jobs: readonly JobSpec[]): ProbeClient {
  const { service = "", timeoutMs, minInstances = 1, protocol = "http", from } = probe;
  const { target } = context;
  const { name, path } = splitService(service);
  const ofCompose = composeServicesNamed(target, name).map(({ region }) => region ?? NO_REGION);
  const homes = ofCompose.length > 0 ? [...new Set(ofCompose)] : context.regions;
  const regions = probe.region === undefined ? homes : [probe.region];
  const namespaces = namespacesOf(jobs, name, probe.namespace);
  const lastKnown = new Map<string, readonly Instance[]>();
  let [atStart, fewest] = [0, Infinity];
  const countAtStart = (responded: readonly string[]): void => {
    if (context.now() === 0) atStart = Math.max(atStart, responded.length);
  };

  /** Resolves with the instance's address and region, for the report. */
  const request = async (instance: Instance, signal: AbortSignal): Promise<string> => {
    const label = `${addressOf(instance)} in ${instance.region}`;
    try {
      await reach(context, from, `${protocol}://${addressOf(instance)}${path}`, signal);
      return label;
    } catch (cause) {
      throw new Error(`${label}: ${(cause as NodeJS.ErrnoException).code ?? messageOf(cause)}`, { cause });
    }
  };
  const list = async (server: TargetProcess): Promise<Instance[]> => {
    // A stale read succeeds even while the region's log is down.
    const options = { id: name, query: { stale: true }, timeoutMs };
    const read = (namespace: string) => callServer(target, server, "GET /v1/service/{id}", { ...options, namespace });
    const listed = (await Promise.all(namespaces.map(read))).flat();
    const instances = listed.map(({ Address, Port }) => ({ host: Address, port: Port, region: server.region }));
    lastKnown.set(server.region, instances);
    return instances;
  };
  const listContainers = async (region: string): Promise<Instance[]> => {
    const all = await context.services.instances({ service: name, namespace: undefined, isForContainers: true });
    return all.filter((it) => it.region === region);
  };
  const lookUp = (region: string): Promise<Instance[]>[] =>
    ofCompose.length > 0 ? [listContainers(region)] : runningServers(target, region).map(list);
  /** Sends to all instances at once, so that one that hangs delays nothing. Resolves with the reasons of all failures. */
  const askRegion = async (region: string, signal: AbortSignal, onResponse: (instance: string) => void) => {
    const reasons = new Set<string>();
    const fail = (error: unknown): void => void reasons.add(messageOf(error));
    // Each server of a region lists the same instances, which get only one request each.
    const requests = new Map<string, Promise<void>>();
    const ask = (instances: readonly Instance[]): void => {
      for (const it of instances) {
        if (!requests.has(addressOf(it))) requests.set(addressOf(it), request(it, signal).then(onResponse, fail));
      }
    };
    const lookups = lookUp(region).map(async (lookup) => {
      const instances = await lookup;
      if (instances.length === 0) fail(`${region} lists no instance`);
      ask(instances);
    });
    await Promise.any(lookups).catch((error) => {
      fail(lookups.length === 0 ? `no server in ${region} is running` : error);
      ask(lastKnown.get(region) ?? []);
    });
    await Promise.allSettled(lookups);
    await Promise.all(requests.values());
    return [...reasons];
  };
  return {
    attempt: () =>
      new Promise((resolve, reject) => {
        const [atMs, responded] = [context.now(), [] as string[]];
        const onResponse = (instance: string): void => {
          if (responded.push(instance) === minInstances) resolve(responded.join(", "));
          countAtStart(responded);
        };
        const askAll = async (signal: AbortSignal): Promise<string> =>
          (await Promise.all(regions.map((it) => askRegion(it, signal, onResponse)))).flat().join("; ");
        // The requests go on after the attempt has passed, to count the instances that respond.
        void attemptWithin(timeoutMs, context.signal, askAll).then(({ detail }) => {
          if (atMs > 0 && !context.signal.aborted) fewest = Math.min(fewest, responded.length);
          const shortfall =
            minInstances > 1 && `${responded.length} of the required ${minInstances} instances responded`;
          reject(new Error([shortfall, detail].filter(Boolean).join("; ")));
        });
      }),
    instances: () => ({ atStart, fewest: Math.min(fewest, atStart) }),
    async attemptAll(signal): Promise<undefined> {
      const inRegion = async (region: string): Promise<string[]> => {
        const instances = await Promise.any(lookUp(region)).catch(() => []);
        return await Promise.all(instances.map((instance) => request(instance, signal)));
      };
      countAtStart((await Promise.all(regions.map(inRegion))).flat());
    },
  };
}

interface Instance {
  readonly host: string;
  readonly port: number;
  readonly region: string;
}

function addressOf({ host, port }: Instance): string {
  return joinAddress(host, port);
}

/** `shop/health?full` is the service `shop` and the path `/health?full`. */
function splitService(service: string): { readonly name: string; readonly path: string } {
  const [name = ""] = service.split(/[/?]/, 1);
  const { pathname, search } = new URL(`http://service${service.slice(name.length)}`);
  return { name, path: `${pathname}${search}` };
}

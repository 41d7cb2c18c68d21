import { addAbortSignal } from "node:stream";
import { messageOf, requireKnown } from "../errors.ts";
import { TEXT } from "../schema/field-types.ts";
import { type JobSpec, mayDeclare, namespaceOf, servicesOf } from "../schema/job.ts";
import { callServer, onAnyServer } from "../target/api.ts";
import type { ChaosTarget, TargetProcess } from "../target/target.ts";
import type { PlannedProbe, ProbeClient, ProbeKind } from "./probe-kind.ts";
import { getUrl } from "./url.ts";
import type { WorkloadContext } from "./workload.ts";

export const SERVICE_PROBE: ProbeKind<{ readonly service: string }> = {
  property: "service",
  fields: { service: ["service", TEXT], namespace: ["namespace", TEXT] },
  acceptsRegion: true,
  parse: (text) => (text.startsWith("service:") ? { service: text.slice("service:".length) } : undefined),
  defaultName: ({ service }) => `service:${service}`,
  plan(probe) {
    if (/^[\w.-]+$/.test(splitService(probe.service).name)) return probe;
    throw new Error("service must have the form NAME/PATH, such as shop/health");
  },
  checkJobs({ service }, jobs) {
    const { name } = splitService(service);
    if (!jobs.some((job) => mayDeclare(job, name))) requireKnown("service", name, jobs.flatMap(servicesOf));
  },
  createClient,
};

/** Looks the service up again for each attempt, as a client with no cache would. */
function createClient(probe: PlannedProbe, context: WorkloadContext, jobs: readonly JobSpec[]): ProbeClient {
  const { service = "", timeoutMs } = probe;
  const { target } = context;
  const { name, path } = splitService(service);
  const regions = probe.region === undefined ? context.regions : [probe.region];
  const declaring = [...new Set(jobs.filter((job) => mayDeclare(job, name)).map(namespaceOf))];
  const namespaces = probe.namespace === undefined && declaring.length > 0 ? declaring : [probe.namespace ?? "default"];

  const list = async (server: TargetProcess): Promise<Instance[]> => {
    // A stale read succeeds even while the region's log is down.
    const options = { id: name, query: { stale: true }, timeoutMs };
    const read = (namespace: string) => callServer(target, server, "GET /v1/service/{id}", { ...options, namespace });
    const listed = (await Promise.all(namespaces.map(read))).flat();
    return listed.map(({ Address, Port }) => ({ host: Address, port: Port, region: server.region }));
  };
  return {
    // Sends to all instances at once, so that one that hangs delays nothing.
    attempt(signal) {
      // Each server of a region lists the same instances, which get only one request each.
      const requests = new Map<string, Promise<string>>();
      const requestOnce = (instance: Instance): Promise<string> => {
        const response = requests.get(addressOf(instance)) ?? request(target, instance, path, signal);
        requests.set(addressOf(instance), response);
        return response;
      };
      const through = async (server: TargetProcess): Promise<string> => {
        const instances = await list(server);
        if (instances.length === 0) throw new Error(`${server.region} lists no instance`);
        return await Promise.any(instances.map(requestOnce));
      };
      return Promise.any(regions.map((region) => onAnyServer(target, region, through)));
    },
    async attemptAll(signal): Promise<undefined> {
      const inRegion = async (region: string): Promise<unknown> => {
        const instances = await onAnyServer(target, region, list).catch(() => []);
        return await Promise.all(instances.map((instance) => request(target, instance, path, signal)));
      };
      await Promise.all(regions.map(inRegion));
    },
  };
}

interface Instance {
  readonly host: string;
  readonly port: number;
  readonly region: string;
}

/** Resolves with the instance's address and region, for the report. */
async function request(target: ChaosTarget, instance: Instance, path: string, signal: AbortSignal): Promise<string> {
  const name = `${addressOf(instance)} in ${instance.region}`;
  try {
    signal.throwIfAborted();
    const socket = await target.connect(instance.host, instance.port);
    // An abort before or after the request would otherwise be an unhandled error of the socket.
    socket.on("error", () => undefined);
    addAbortSignal(signal, socket);
    signal.throwIfAborted();
    await getUrl(`http://${addressOf(instance)}${path}`, { createConnection: () => socket });
    return name;
  } catch (cause) {
    throw new Error(`${name}: ${(cause as NodeJS.ErrnoException).code ?? messageOf(cause)}`, { cause });
  }
}

function addressOf({ host, port }: Instance): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** `shop/health?full` is the service `shop` and the path `/health?full`. */
function splitService(service: string): { readonly name: string; readonly path: string } {
  const [name = ""] = service.split(/[/?]/, 1);
  const { pathname, search } = new URL(`http://service${service.slice(name.length)}`);
  return { name, path: `${pathname}${search}` };
}

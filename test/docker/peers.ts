// A task that answers by TCP and UDP, and makes requests for the test from where it runs.
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const PROGRAM = `
const { env } = process;
const port = Number(env.NOMAD_PORT_peer);
const name = env.NOMAD_REGION + "/" + env.NOMAD_JOB_ID;
const echo = dgram.createSocket("udp4", (_, from) => echo.send(name, from.port, from.address)).bind(port);
const get = (url, options = {}) => new Promise((resolve, reject) => {
  const signal = AbortSignal.timeout(5000);
  http.get(url, { ...options, signal, agent: false }, (it) => resolve(require("stream/consumers").text(it))).on("error", reject);
});
const actions = {
  tcp: (address) => get("http://" + address),
  async udp(address) {
    const [host, port] = address.split(":");
    // A connected socket drops replies from any other address.
    const socket = dgram.createSocket("udp4");
    socket.connect(Number(port), host, () => socket.send("?"));
    return (await events.once(socket, "message", { signal: AbortSignal.timeout(5000) }))[0];
  },
  taskApi: (path) => get("http://localhost" + path, {
    socketPath: env.NOMAD_SECRETS_DIR + "/api.sock",
    headers: { "X-Nomad-Token": env.NOMAD_TOKEN },
  }),
  env: async (name) => env[name],
  template: () => fs.promises.readFile(env.NOMAD_TASK_DIR + "/template"),
};
http.createServer(async (request, response) => {
  const [[action, argument] = []] = new URL(request.url, "http://peer").searchParams;
  response.end(action === undefined ? name : await actions[action](argument).catch(String));
}).listen(port);
`;

export interface PeerJob {
  /** Default: docker. */
  readonly driver?: "raw_exec";
  readonly mode?: "bridge";
  readonly staticPort?: number;
  /** Adds the service `ID-direct`, with this address mode. */
  readonly addressMode?: "driver" | "alloc";
  readonly template?: string;
}

export type Action = "tcp" | "udp" | "taskApi" | "env" | "template";

/** Registers a peer job, whose service has the job's name. */
export async function runPeer(api: string, region: string, id: string, options: PeerJob = {}): Promise<void> {
  const { driver = "docker", mode = "host", staticPort, addressMode, template = "none" } = options;
  const image = process.env.STEPPE_IMAGE ?? "steppe:dev";
  const args = ["-e", PROGRAM];
  const port = { Label: "peer", To: driver === "docker" ? 8080 : 0 };
  const ports = staticPort ? { ReservedPorts: [{ ...port, Value: staticPort }] } : { DynamicPorts: [port] };
  const service = { Name: id, Provider: "nomad", PortLabel: "peer" };
  const direct = { ...service, Name: `${id}-direct`, AddressMode: addressMode };
  const job: Json = mockTaskJob(id, {
    driver,
    config: driver === "docker" ? { image, entrypoint: ["node"], args, ports: ["peer"] } : { command: "node", args },
    group: { Networks: [{ Mode: mode, ...ports }], Services: addressMode === "alloc" ? [service, direct] : [service] },
  });
  Object.assign(job.TaskGroups[0].Tasks[0], {
    Services: addressMode === "driver" ? [direct] : [],
    Templates: [{ EmbeddedTmpl: template, DestPath: "local/template", ChangeMode: "noop" }],
    Identity: { Env: true },
    Resources: { CPU: 20, MemoryMB: 128 },
    KillSignal: "SIGKILL",
  });
  expect(await call("PUT", `${api}/v1/jobs?region=${region}`, { Job: job })).toMatchObject({ status: 200 });
}

/** `host:port` of the only instance in a reply of the service API. */
export function onlyAddress(reply: string): string {
  const instances = JSON.parse(reply);
  expect(instances).toHaveLength(1);
  return `${instances[0].Address}:${instances[0].Port}`;
}

/** Waits until the host reaches the docker task at the address that the service API gives it. */
export function publishedPeer(api: string, region: string, id: string): Promise<string> {
  const attempt = async (): Promise<string> => {
    const address = onlyAddress((await call("GET", `${api}/v1/service/${id}?region=${region}`)).text);
    expect(address).toMatch(/^127\.0\.0\.1:/);
    expect((await call("GET", `http://${address}/`)).text).toBe(`${region}/${id}`);
    return address;
  };
  return eventually(`${region}/${id} answers the host`, attempt);
}

/** Has the peer at that address perform the action, and returns the result. */
export async function ask(peer: string, action: Action, argument = ""): Promise<string> {
  return (await call("GET", `http://${peer}/?${new URLSearchParams({ [action]: argument })}`)).text;
}

/** Waits until the peer receives `name`, over both TCP and UDP, from the address that `learn` returns. */
export async function expectReach(peer: string, name: string, learn: () => Promise<string>): Promise<void> {
  await eventually(`${name} is reached`, async () => {
    const address = await learn();
    expect([await ask(peer, "tcp", address), await ask(peer, "udp", address)], address).toEqual([name, name]);
  });
}

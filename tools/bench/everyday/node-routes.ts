// Requests about nodes, and those that a node answers.
import { once } from "node:events";
import { WebSocket } from "ws";
import { LOG_MB, pick, scriptJob } from "./inputs.ts";
import { custom, type Operation, type Request, route, type Timed } from "./operation.ts";
import { newNamed, newVolume, register, type State, volumeOf } from "./state.ts";

const LOG = "path=alloc/logs/task.stdout.0";
const STDOUT = "task=task&type=stdout&origin=start";

const anyNode = ({ nodes }: State, n: number): Request => ({ id: pick(nodes, n) });
const anyTask = ({ running }: State, n: number): Request => ({ id: pick(running, n) });
const spareNode = ({ spareNodes }: State, n: number): string => pick(spareNodes, n);

function files(size: string, idOf: (state: State, n: number) => string): Operation[] {
  const file = (title: string, query: string) =>
    route(`GET /v1/client/fs/${title}, ${size}`, (state, n) => ({ id: idOf(state, n), query }));
  return [
    file("cat/{id}", LOG),
    file("readat/{id}", `${LOG}&offset=1&limit=${LOG_MB * 1e6}`),
    file("stream/{id}", `${LOG}&follow=false`),
    file("logs/{id}", STDOUT),
    file("logs/{id}, plain", `${STDOUT}&plain=true`),
  ];
}

/** Until the command has exited. */
function terminal({ site }: State, path: string): Timed {
  return async () => {
    const socket = new WebSocket(site.address + path, { headers: { "X-Nomad-Token": site.token } });
    let text = "";
    socket.on("open", () => socket.send('{"stdin":{"close":true}}'));
    socket.on("message", (message) => {
      text += message;
      if (text.includes('"exited"')) socket.terminate();
    });
    await once(socket, "close");
    if (!text.includes('"exited"')) throw new Error(`${path}: ${text}`);
    return text.length;
  };
}

export const NODE_ROUTES: readonly Operation[] = [
  route("GET /v1/node/{id}", anyNode),
  route("GET /v1/nodes", (_, n) => ({ query: `per_page=${1e6 + n}` })),
  route("GET /v1/node/{id}/allocations", ({ node }) => ({ id: node })),
  ...["", "/nodes", "/jobs"].map((it) =>
    route(`GET /v1/node/pool/{id}${it}`, (_, n) => ({ id: "default", query: `per_page=${1e6 + n}` })),
  ),
  ...["", "/services", "/checks"].map((it) => route(`GET /v1/allocation/{id}${it}`, anyTask)),
  ...["stats", "checks", "pending"].map((it) => route(`GET /v1/client/allocation/{id}/${it}`, anyTask)),
  route("GET /v1/client/fs/ls/{id}", (state, n) => ({ ...anyTask(state, n), query: "path=alloc/logs" })),
  route("GET /v1/client/fs/stat/{id}", (state, n) => ({ ...anyTask(state, n), query: LOG })),
  ...files("one line", ({ running }, n) => pick(running, n)),
  ...files(`${LOG_MB} MB`, ({ talker }) => talker),
  custom("GET /v1/client/allocation/{id}/exec", (state, n) =>
    terminal(state, `/v1/client/allocation/${pick(state.running, n)}/exec?task=task&command=["/bin/echo","${n}"]`),
  ),
  custom("GET /v1/job/{id}/action", (state, n) =>
    terminal(state, `/v1/job/web/action?action=greet&group=group&task=task&allocID=${pick(state.running, n)}`),
  ),
  route("PUT /v1/client/allocation/{id}/signal", (state, n) => ({ ...anyTask(state, n), body: { Signal: "SIGCONT" } })),
  route("PUT /v1/client/allocation/{id}/restart", (state, n) => ({ ...anyTask(state, n), body: {} }), 5),
  route("PUT /v1/client/allocation/{id}/gc", async ({ site }) => {
    const job = site.newName();
    await register(site, scriptJob(job, "echo done", 1, "batch"));
    const { ID } = await site.row(`/v1/job/${job}/allocations`, (it) => it.ClientStatus === "complete");
    await site.json("DELETE", `/v1/job/${job}`);
    await site.rest();
    return { id: ID };
  }),
  route("PUT /v1/client/gc"),
  route("POST /v1/client/metadata", (_, n) => ({ body: { Meta: { rack: `rack-${n}` } } })),
  route("PUT /v1/node/{id}/evaluate", ({ node }) => ({ id: node })),
  route("PUT /v1/node/{id}/eligibility", (state, n) => ({
    id: spareNode(state, n),
    body: { Eligibility: "ineligible" },
  })),
  route("PUT /v1/node/{id}/drain", (state, n) => ({
    id: spareNode(state, n),
    body: { DrainSpec: { Deadline: 60e9 } },
  })),
  route("PUT /v1/node/{id}/purge", ({ spareNodes }) => ({ id: spareNodes.pop() as string }), 11),
  route("PUT /v1/node/pools", ({ site }) => ({ body: { Name: site.newName() } })),
  route("PUT /v1/node/pool/{id}", (_, n) => ({ id: "gpu", body: { Name: "gpu", Description: `${n}` } })),
  route("DELETE /v1/node/pool/{id}", async (state) => ({ id: await newNamed(state, "/v1/node/pool/") })),
  route("PUT /v1/volume/host/create", (state) => ({ body: { Volume: { ...volumeOf(state), PluginID: "mkdir" } } })),
  route("PUT /v1/volume/host/register", async (state) => {
    const { HostPath } = await state.site.get(`/v1/volume/host/${await newVolume(state)}`);
    return { body: { Volume: { ...volumeOf(state), HostPath } } };
  }),
  route("GET /v1/volumes", () => ({ query: "type=host" })),
  route("GET /v1/volume/host/{id}", async (state) => ({ id: await newVolume(state) })),
  route("DELETE /v1/volume/host/{id}", async (state) => ({ id: await newVolume(state) })),
  route("DELETE /v1/service/{id}", async ({ site }) => ({ id: `web/${(await site.row("/v1/service/web")).ID}` }), 5),
];

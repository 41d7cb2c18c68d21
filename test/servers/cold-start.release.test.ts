// A server's start survives faults of NATS. A new cluster's first election needs every node, so one server that gave
// up or waited for ever would leave the others with "JetStream system temporarily unavailable".

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { startNats } from "@steppe/log/internal";
import { describe, test } from "vitest";
import { Machines } from "../support/machines.ts";
import { type Fault, HANG, outlasts, threeWith, untilServing } from "./cold-start.ts";
import { logged } from "./replicated.ts";

const CONNECTED = "Client connection created";

/** After the agent's first connection, changes the password of the user "steppe" until the agent rewrites the file. */
const REFUSES_SERVER: Fault = {
  before: 'set -- "$@" --debug',
  at: [
    CONNECTED,
    `while read -r line && [[ $line != *"${CONNECTED}"* ]]; do :; done
    sed -i '/"user": "steppe",/{n;s/"k/"x/}' "$2"
    kill -HUP $$`,
  ],
};

/** Proxies a client's connections to NATS. Once the client has opened the log, its stream info requests are lost. */
async function silentAfterOpening(natsPort: number) {
  let isSilent: boolean | undefined;
  const server = createServer((client) => {
    const nats = connect(natsPort, "127.0.0.1");
    nats.pipe(client);
    client.setEncoding("latin1").on("data", (sent: string) => {
      if (sent.includes("SUB $JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED")) isSilent ??= true;
      // Another subject of the same length, to which nobody listens.
      nats.write(isSilent ? sent.replaceAll("$JS.API.STREAM.INFO", "nobody.listens.here") : sent, "latin1");
    });
    client.on("error", () => undefined).on("close", () => nats.destroy());
    nats.on("error", () => client.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    heal: () => (isSilent = false),
    [Symbol.dispose]: () => void server.close(),
  };
}

describe("a cold start completes", () => {
  test("when a server's own nats-server refuses its connection", async () => {
    await using stack = new AsyncDisposableStack();
    const three = await threeWith(REFUSES_SERVER, stack);
    const [refused, ...others] = three;
    await refused.launch();
    await logged(refused, "not serving: cannot reach NATS");
    await Promise.all(others.map((it) => it.launch()));
    await untilServing(three);
  });

  test("when a nats-server hangs before it is ready", () =>
    outlasts({ before: HANG }, "waiting for nats-server to start"));

  test("when the log loses its leader just after a server has opened it", async () => {
    await using nats = await startNats();
    using proxy = await silentAfterOpening(nats.port);
    await using machines = new Machines();
    const server = await machines.add("alone");
    server.configure("global", 1, [], `nats { servers = ["nats://127.0.0.1:${proxy.port}"] }`);
    await server.launch();
    await logged(server, "not serving: No cluster leader");
    proxy.heal();
    await untilServing([server]);
  });
});

const RELOADED = "Reloaded server configuration";

describe("a cold start outlasts a nats-server that hangs after it is ready", () => {
  test("when a nats-server hangs in its first reload", () =>
    outlasts({ at: ["Server is ready", HANG] }, "waiting for nats-server to reload"));
  test("when a nats-server hangs before the agent connects", () =>
    outlasts({ at: [RELOADED, HANG] }, "cannot connect to nats-server"));
});

// A start outlasts what NATS does meanwhile. A new cluster's first election needs every node, so one server that gave up or
// waited for ever would leave the others with "JetStream system temporarily unavailable".
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { provideNatsServer } from "@steppe/runtime/nats-binary";
import { describe, expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { startSteppe } from "../support/steppe.ts";
import { logged } from "./replicated.ts";

const SLOW = { tags: ["slow"] };
const STARTED_MS = 180_000;

/** Shell commands around a nats-server's first run. `$$` is its process, and `$2` its configuration file. */
interface Fault {
  readonly before?: string;
  /** Runs before the agent gets the first line with that text. The next lines are on standard input. */
  readonly at?: readonly [text: string, commands: string];
}

const RELOADED = "Reloaded server configuration";
const HANG = "kill -STOP $$";
const CONNECTED = "Client connection created";

/** Once the agent's first connection is in, that user gets another password, until the agent writes the file again. */
const REFUSES_SERVER: Fault = {
  before: 'set -- "$@" --debug',
  at: [
    CONNECTED,
    `while read -r line && [[ $line != *"${CONNECTED}"* ]]; do :; done
    sed -i '/"user": "steppe",/{n;s/"k/"x/}' "$2"
    kill -HUP $$`,
  ],
};

/** Three machines, not started. The first one's nats-server has the fault. */
async function threeWith({ before = "", at: [text, commands] = ["", ""] }: Fault, stack: AsyncDisposableStack) {
  const { path } = await provideNatsServer({ clustered: true });
  const machines: Machines = new Machines((file) =>
    startSteppe(["agent", "-log-json", "-config", file], {
      XDG_STATE_HOME: machines.folder,
      NATS_SERVER: file === three[0].file ? faulty : path,
    }),
  );
  const three = await stack.use(machines).three();
  const faulty = join(machines.folder, "nats-server");
  const script = `#!/bin/bash
    [ "$1" = -c ] && mkdir "$0.ran" 2>/dev/null || exec "${path}" "$@"
    ${before}
    exec "${path}" "$@" 2> >(
      while IFS= read -r line && [[ $line != *"${text}"* ]]; do echo "$line"; done >&2
      ${commands}
      echo "$line" >&2
      exec grep --line-buffered -v DBG >&2
    )`;
  writeFileSync(faulty, script, { mode: 0o755 });
  return three;
}

/** A consistent read writes to the log. */
async function untilServing(servers: readonly Machine[]): Promise<void> {
  for (const server of servers) {
    await logged(server, "agent started");
    await eventually(`${server.name} serves`, async () => {
      expect(await call("GET", `${server.http}/v1/jobs?consistent`)).toMatchObject({ status: 200 });
    });
  }
}

async function outlasts(fault: Fault, saying: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const three = await threeWith(fault, stack);
  await Promise.all(three.map((it) => it.launch()));
  await logged(three[0], saying);
  await untilServing(three);
}

/** Passes a client's connections on to NATS. Once the client has opened the log, its questions about the log are lost. */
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

describe.concurrent("a cold start ends", () => {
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
  test("when it hangs in its first reload", SLOW, () =>
    outlasts({ at: ["Server is ready", HANG] }, "waiting for nats-server to reload"),
  );
  test("when it hangs before the agent connects", SLOW, () =>
    outlasts({ at: [RELOADED, HANG] }, "cannot connect to nats-server"),
  );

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

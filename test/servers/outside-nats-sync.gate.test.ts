import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort, startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { loneServer } from "../support/lone-server.ts";

test("health and the log report whether an outside NATS syncs, but only once that was observed", async () => {
  const server = await loneServer();
  const [file, port] = [join(server.folder, "nats.conf"), await freePort()];
  writeFileSync(file, "jetstream { sync_interval: always }");
  await using nats = await startNats({ args: ["-c", file, "-m", String(port)] });
  const { http, process: agent } = await server.start(`nats {
    servers    = ["${nats.url}"]
    monitoring = ["http://127.0.0.1:${port}"]
  }`);
  const logSync = async () => (await call("GET", `${http}/v1/operator/autopilot/health`)).body.LogSync;
  expect(await agent.line((it) => it.logSync !== undefined)).toMatchObject({ logSync: "always" });
  await eventually(async () => expect(await logSync()).toBe("always"));

  writeFileSync(file, "");
  await nats.restart();
  await eventually(async () => expect(await logSync()).toBe("interval"));

  const unobserved = await server.start(`nats { servers = ["${nats.url}"] }`);
  await unobserved.process.line(({ msg }) => msg.startsWith("cannot see whether NATS syncs"));
  await eventually(async () => {
    expect((await call("GET", `${unobserved.http}/v1/operator/autopilot/health`)).body.LogSync).toBe("unknown");
  });
});

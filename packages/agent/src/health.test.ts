import { silentLogger } from "@steppe/model";
import type { Member } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { startAgent } from "./agent.ts";
import { devConfig } from "./config/index.ts";

/** Starts a single server, and resolves with the base URL of its agent routes. */
async function startLoneServer(name: string): Promise<string> {
  const { config } = devConfig({ ports: { http: 0, rpc: 0 } });
  const client = { ...config.client, enabled: false };
  const agent = await startAgent({ ...config, name, client }, silentLogger, () => undefined);
  onTestFinished(() => agent.close());
  return `http://${agent.http}/v1/agent`;
}

test("health names a server that gives the same region but follows another log", async () => {
  const [a, b] = await Promise.all([startLoneServer("a"), startLoneServer("b")]);
  const get = async (url: string) => await (await fetch(url)).json();
  const expectHealth = (url: string, message: unknown) =>
    eventually(async () => expect(await get(`${url}/health`)).toEqual({ server: { ok: true, message } }));
  await expectHealth(a, "ok");

  const { Members } = (await get(`${b}/members`)) as { Members: [Pick<Member, "Tags">] };
  await fetch(`${a}/join?address=127.0.0.1:${Members[0].Tags.port}`, { method: "PUT" });
  await expectHealth(a, expect.stringMatching(/^server b\.global .* follows a different log/));
  await expectHealth(b, expect.stringMatching(/^server a\.global .* follows a different log/));
});

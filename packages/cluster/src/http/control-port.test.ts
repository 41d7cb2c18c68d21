import { once } from "node:events";
import { request as send } from "node:http";
import { type AddressInfo, createServer, type Server } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { createControlPort } from "./control-port.ts";
import { request } from "./request.ts";

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test("a command runs only with the secret", async () => {
  const wipe = vi.fn();
  const port = await listen(createControlPort({ secret: "right", commands: { wipe }, mayReach: () => false }));
  const ask = (authorization: string) =>
    request("POST", `http://127.0.0.1:${port}/wipe`, ["a"], { headers: { authorization } });

  for (const wrong of ["", "Bearer wrong"]) expect((await ask(wrong)).status).toBe(403);
  expect((await ask("Bearer right")).status).toBe(200);
  expect(wipe.mock.calls).toEqual([["a"]]);
});

test.each([
  ["right", true, 200],
  ["wrong", true, 403],
  ["right", false, 403],
])(
  "a tunnel request with the %s secret (target inside the cluster: %s) gets status %i",
  async (secret, isInside, status) => {
    const target = await listen(createServer((socket) => socket.end()));
    const port = await listen(createControlPort({ secret: "right", commands: {}, mayReach: () => isInside }));
    const headers = { authorization: `Bearer ${secret}` };

    const sent = send({ host: "127.0.0.1", port, method: "CONNECT", path: `127.0.0.1:${target}`, headers }).end();
    const [response, socket] = await once(sent, "connect");
    socket.destroy();
    expect(response.statusCode).toBe(status);
  },
);

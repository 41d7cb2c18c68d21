import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { Watch } from "./observe.ts";
import { findUnreachable } from "./reachability.ts";

/** A region that nothing should reach, and one whose only server answers with these error codes in turn. */
async function regions(codes: string[]) {
  const server = createServer((_, response) => {
    const code = codes.shift() ?? "";
    response.writeHead(500, { "steppe-error-code": code }).end(code);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const directHttp = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return [
    { region: { name: "eu", runningServers: [] }, serving: [] },
    { region: { name: "us", runningServers: [{ id: "us/server-1", directHttp }] }, serving: [] },
  ] as unknown as Watch[];
}

test("a server that is still finding out that a link is dead is asked until it knows, and no longer", async () => {
  const codes = ["timeout", "timeout", "no-path-to-region", "no-leader"];
  const { unreachable } = await findUnreachable(await regions(codes));
  expect(unreachable).toEqual([{ from: "us", to: "eu", answer: "no-path-to-region" }]);
  expect(codes).toEqual(["no-leader"]);
});

// A real server whose `ulimit -n` leaves room for a file, but not for the pipes of a child process.
import { limitDescriptors } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { loneServer } from "../support/lone-server.ts";

test("a snapshot that runs out of file descriptors fails, and is retried without further writes", async () => {
  const { process: server, http } = await (await loneServer()).start("server { snapshot_bytes = 20000 }");
  const Items = { text: "x".repeat(60_000) };
  {
    using _ = limitDescriptors(server.pid, 5);
    expect(await call("PUT", `${http}/v1/var/large`, { Items })).toMatchObject({ status: 200 });
    const failure = await server.line(({ msg }) => String(msg).startsWith("cannot create a snapshot"));
    expect(JSON.stringify(failure)).toContain("too many open files");
  }
  await server.line(({ msg }) => msg === "saved snapshot");
  expect(await call("GET", `${http}/v1/var/large`)).toMatchObject({ status: 200, body: { Items } });
});

import { once } from "node:events";
import { createServer } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { guardingPorts } from "./moved-ports.ts";

test("a function's request to a moved port never arrives, but that of other code in the process does", async () => {
  const arrived: unknown[] = [];
  const server = createServer((request, response) => response.end(`${arrived.push(request.url)}`));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  const refusals: string[] = [];
  const attempted = Promise.withResolvers<void>();
  const outside = attempted.promise.then(() => fetch(`http://127.0.0.1:${port}/outside`));

  await guardingPorts(
    [{ port, holder: "another program" }],
    (it) => refusals.push(it),
    async () => {
      for (const host of ["127.0.0.1", "localhost"])
        await expect(fetch(`http://${host}:${port}/inside`)).rejects.toThrow();
      attempted.resolve();
      await outside;
    },
  );

  expect(arrived).toEqual(["/outside"]);
  expect(refusals[0]).toContain(`a function connected to port ${port}`);
});

import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { Client } from "../public.ts";
import { type Answer, fakeAgent, ok } from "../testing/fake-agent.ts";
import { bytesOf, readText } from "./http.ts";
import { followingRedirects } from "./redirects.ts";

const redirect =
  (status: number, location: string): Answer =>
  (response) =>
    response.writeHead(status, { location }).end();

test.each([307, 308])("a write follows a %i within its origin, with its body and credentials", async (status) => {
  const { address, requests } = await fakeAgent("us", redirect(status, "../../../../new/dispatch?a=1"), ok);
  const client = new Client({ env: {}, address: `${address}/old`, token: "secret", httpAuth: "me:x" });
  expect(await client.jobs.dispatch("a", { Meta: { a: "1" } })).toBe("ok");
  expect(requests[1]).toEqual({ ...requests[0], url: "/new/dispatch?a=1" });
  expect(requests[1]?.headers).toMatchObject({ "x-nomad-token": "secret", authorization: "Basic bWU6eA==" });
});

test("only a request without credentials follows to another origin", async () => {
  const other = await fakeAgent("us", ok);
  const { address } = await fakeAgent("us", redirect(307, `${other.address}/v1/jobs?key=hidden`));
  for (const options of [{ token: "secret" }, { httpAuth: "me:x" }, { headers: { "gateway-key": "secret" } }]) {
    await expect(new Client({ env: {}, address, ...options }).jobs.list()).rejects.toThrow(
      `did not follow the redirect to ${other.address}/v1/jobs: credentials are not sent to another origin`,
    );
  }
  expect(other.requests).toEqual([]);
  expect(await new Client({ env: {}, address }).jobs.dispatch("a")).toBe("ok");
});

test.each([
  ["https://b/", true, "credentials are not sent"],
  ["http://a/", false, "it is not HTTPS"],
])("a redirect from https://a to %s, with a client certificate: %s", async (location, hasCertificate, why) => {
  const send = followingRedirects(new URL("https://a"), hasCertificate, ({ origin }) => {
    expect(origin).toBe("https://a");
    return async () => ({ status: 307, headers: { location }, body: bytesOf([]) });
  });
  expect(await readText((await send({ method: "GET", url: "/", body: undefined })).body)).toContain(why);
});

test("a loop, a write that would become a read, and an upload fail", async () => {
  const clientFor = async (status: number) =>
    new Client({ env: {}, address: (await fakeAgent("us", redirect(status, "/again"))).address });
  await expect((await clientFor(302)).jobs.list()).rejects.toThrow("there are too many");
  await expect((await clientFor(301)).jobs.dispatch("a")).rejects.toThrow("would turn a write into a read");
  const upload = Readable.from([Buffer.from("a")]);
  await expect((await clientFor(307)).operator.restoreSnapshot(upload)).rejects.toThrow("cannot be sent again");
});

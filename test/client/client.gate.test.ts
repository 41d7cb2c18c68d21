// The public client behaves alike against Steppe and a real Nomad, with ACLs: directly over mutual TLS, and behind nginx.
import { Readable } from "node:stream";
import { Client, type ClusterEvent, type JobInput, readText, requestOptions } from "@steppe/api-client";
import { until } from "@steppe/runtime/internal";
import { beforeAll, describe, expect, test } from "vitest";
import { changeCases } from "./change-cases.ts";
import { cliCases } from "./cli-cases.ts";
import { logCases } from "./log-cases.ts";
import { type LossyProxy, lossyProxy } from "./lossy-proxy.ts";
import { describeSetups } from "./setups.ts";
import { FOR_EVER, parameterizedJob, shellJob } from "./shell-job.ts";

describeSetups((setup) => {
  const { system, isProxied, namespace } = setup;
  let client: Client;
  beforeAll(() => {
    client = setup.client;
  });

  const target = () => requestOptions(new URL(setup.env.NOMAD_ADDR), {}, setup.env);
  /** A client that reaches the setup's address through a `lossyProxy`. */
  const through = ({ address }: LossyProxy) =>
    new Client({
      env: setup.env,
      address: setup.env.NOMAD_ADDR.replace(/^https/, "http").replace(/127[\d.:]+/, new URL(address).host),
    });
  const register = (id: string, fields: Partial<JobInput> = {}) =>
    client.jobs.register({ Job: { ...parameterizedJob(id), ...fields } });

  async function allocationOf(job: JobInput): Promise<string> {
    expect(await client.deploy(job)).toMatchObject({ outcome: "successful" });
    return (await client.jobs.allocations(job.ID ?? ""))[0]?.ID ?? "";
  }

  test("a job that is read and written back is unchanged, and a modified one is the next version", async () => {
    await register("round-trip");
    const read = await client.jobs.get("round-trip");
    await client.jobs.register({ Job: read });
    expect(await client.jobs.get("round-trip")).toEqual(read);

    const write = { Job: { ...read, Meta: { é: "ü" } }, EnforceIndex: true, JobModifyIndex: read.JobModifyIndex };
    await client.jobs.register(write);
    expect(await client.jobs.get("round-trip")).toMatchObject({ Version: 1, Meta: { é: "ü" } });
    await expect(client.jobs.register(write)).rejects.toThrow("conflicting job modify index");
  });

  test("times have the digits of the raw response", async () => {
    await register("times");
    await client.variables.write("a/times", { Items: { a: "1" } });
    const raw = async (route: "GET /v1/job/{id}" | "GET /v1/var/{id}", id: string) =>
      readText(await client.stream(route, { id }));

    const [{ SubmitTime }, { CreateTime }] = [await client.jobs.get("times"), await client.variables.get("a/times")];
    expect(/"SubmitTime":(\d{19})/.exec(await raw("GET /v1/job/{id}", "times"))?.[1]).toBe(`${BigInt(SubmitTime)}`);
    expect(/"CreateTime":(\d{19})/.exec(await raw("GET /v1/var/{id}", "a/times"))?.[1]).toBe(`${BigInt(CreateTime)}`);
  });

  test("the namespace comes from the variable, the call, or the deployed job", async () => {
    const Name = `${namespace}-team`;
    await client.namespaces.upsert({ Name });
    const team = new Client({ env: { ...setup.env, NOMAD_NAMESPACE: Name } });
    await team.jobs.register({ Job: parameterizedJob("ns-a") });
    await new Client({ env: setup.env, namespace: "" }).deploy({ ...parameterizedJob("ns-b"), Namespace: Name });
    await team.deploy(parameterizedJob("ns-c"), { namespace });

    const jobs = await client.jobs.list({ namespace: "*", query: { prefix: "ns-" } });
    const names = jobs.map((it) => `${it.Namespace}/${it.ID}`).filter((it) => it.startsWith(namespace));
    expect(names.sort()).toEqual([`${Name}/ns-a`, `${Name}/ns-b`, `${namespace}/ns-c`]);
  });

  test("errors have codes", async () => {
    const stored = await client.variables.write("taken", { Items: { a: "1" } });
    const stranger = client.with({ token: "" });
    const failures = [
      client.jobs.get("absent"),
      client.variables.get("absent"),
      client.logs("11111111-1111-1111-1111-111111111111", "task").next(),
      stranger.jobs.list(),
      stranger.jobs.register({ Job: parameterizedJob("denied") }),
      stranger.events({ topics: ["Job"] }).next(),
      client.jobs.list({ token: "11111111-1111-1111-1111-111111111111" }),
      client.variables.write("taken", { Items: { a: "2" } }, { query: { cas: 0 } }),
      client.jobs.list({ region: "nowhere" }),
      ...(isProxied
        ? [
            { NOMAD_ADDR: setup.env.NOMAD_ADDR.replace("%40", "") },
            { NOMAD_ADDR: setup.env.NOMAD_ADDR.replace(/\w+:[^/]+@/, "") },
          ]
        : [{ NOMAD_CLIENT_CERT: "", NOMAD_CLIENT_KEY: "" }, { NOMAD_CACERT: "" }]
      ).map((wrong, n) => {
        const { jobs } = new Client({ env: { ...setup.env, ...wrong }, retryForMs: 0 });
        return n === 0 ? jobs.list() : jobs.register({ Job: parameterizedJob("denied") });
      }),
    ];
    expect(await Promise.all(failures.map((it) => it.catch((error) => error)))).toMatchObject([
      ...Array(3).fill({ code: "not-found" }),
      ...Array(4).fill({ code: "permission-denied" }),
      { code: "conflict", status: 409, body: { Items: { a: "1" }, CreateTime: stored?.CreateTime } },
      { code: "no-path-to-region" },
      ...Array(2).fill(isProxied ? { code: "unauthenticated", status: 401 } : { code: "unavailable", status: 0 }),
    ]);
  });

  test("a route that Nomad lacks says so, and not that the job is missing", async () => {
    await register("regional");
    const failure = await client.call("GET /v1/job/{id}/regions", { id: "regional" }).catch((error) => error);
    const lacking = { code: "unserved", message: expect.stringContaining("only Steppe has") };
    expect(failure).toMatchObject(system === "Nomad" ? lacking : { code: "not-found" });
  });

  test("a refusal is no unknown outcome, whatever words it has", async () => {
    const Job = { ...parameterizedJob("invalid"), TaskGroups: [{ Name: "connection-pool", Count: -1 }] };
    for (const call of [() => client.jobs.register({ Job }), () => client.jobs.dispatch("leader-election")]) {
      const { code, message } = await call().then(
        () => new Error("accepted"),
        (error) => error,
      );
      expect(message).toMatch(/connection-pool|not found/);
      expect(code).not.toBe("outcome-unknown");
    }
  });

  test("a watch yields the current value and each change, until it is aborted", async () => {
    const controller = new AbortController();
    await register("watched");
    const watch = client.jobs.get.watch("watched", { signal: controller.signal });
    expect((await watch.next()).value).toMatchObject({ Version: 0 });
    const [changed] = await Promise.all([watch.next(), register("watched", { Priority: 60 })]);
    expect(changed.value).toMatchObject({ Version: 1 });

    const blocked = watch.next();
    await client.status.leader();
    controller.abort(new Error("enough"));
    await expect(blocked).rejects.toThrow("enough");
  });

  test("pages have each job once, whatever its name", async () => {
    const ids = ["page-%41", "page-a", "page-a+b&c", "page-é", "page-ü", "page-日本", "page-🙂"];
    for (const id of ids) await register(id);
    const pages: string[][] = [];
    for await (const { body } of client.jobs.list.pages({ query: { prefix: "page-", per_page: 1 } })) {
      pages.push(body.map(({ ID }) => ID));
    }
    expect(pages).toEqual(ids.map((id) => [id]));
    for (const ID of ids) expect(await client.jobs.get(ID)).toMatchObject({ ID });
  });

  test("events go on without gaps or duplicates, however often the stream is cut", async () => {
    using proxy = await lossyProxy(target());
    const ids = ["event-0", "event-1", "event-2", "event-3"];
    const controller = new AbortController();
    const { JobModifyIndex } = await register("event-start");
    const options = { topics: ["Job", "Evaluation"], index: JobModifyIndex + 1, signal: controller.signal } as const;
    const seen: ClusterEvent[] = [];
    const reading = (async () => {
      for await (const event of through(proxy).events(options)) seen.push(event);
    })();
    const registered: string[] = [];
    for (const [n, id] of ids.entries()) {
      // A job and its evaluation have the same index, and Nomad sends them in two lines.
      const { EvalID } = await client.jobs.register({ Job: shellJob(id, FOR_EVER, { Datacenters: ["none"] }) });
      registered.push(id, EvalID);
      if (n % 2 === 1) continue;
      await until("the job's event", () => seen.some(({ Key }) => Key === id));
      proxy.cut();
    }
    await register("event-end");
    const end = await until("the last event", () => seen.find(({ Key }) => Key === "event-end"));
    controller.abort(new Error("enough"));
    await expect(reading).rejects.toThrow("enough");

    // The raw stream, which is not cut, is the reference.
    const query = { topic: options.topics, index: `${options.index}` };
    let text = "";
    for await (const chunk of await client.stream("GET /v1/event/stream", { query })) {
      text += Buffer.from(chunk);
      if (text.includes("event-end") && text.endsWith("\n")) break;
    }
    const lines = text.trim().split("\n");
    const all = lines.flatMap((line): ClusterEvent[] => JSON.parse(line).Events ?? []);
    const names = (events: ClusterEvent[]) =>
      events.filter(({ Index }) => Index < end.Index).map(({ Index, Type, Key }) => `${Index} ${Type} ${Key}`);
    expect(names(seen)).toEqual(names(all));
    expect(seen.map(({ Key }) => Key)).toEqual(expect.arrayContaining(registered));
  });

  test("a write whose response is lost takes effect once", async () => {
    await register("lost");
    let responses = 0;
    using proxy = await lossyProxy(target(), () => ++responses === 1);
    const dispatching = through(proxy).jobs.dispatch("lost");
    const result = await dispatching.catch((error) => error);

    const children = await client.jobs.list({ query: { prefix: "lost/" } });
    expect(children).toHaveLength(1);
    if (system === "Steppe") {
      expect(result).toMatchObject({ DispatchedJobID: children[0]?.ID });
      expect(proxy.keys).toEqual([expect.any(String), proxy.keys[0]]);
    } else {
      expect(result).toMatchObject({ code: "outcome-unknown", idempotencyKey: undefined });
      expect(proxy.keys).toHaveLength(1);
    }
  });

  logCases(setup);

  describe.concurrent("with tasks", () => {
    cliCases(setup);

    test("logs are lines, and can be followed until an abort", async () => {
      const script = `echo één; echo oops >&2; trap 'echo two' USR1; while :; do sleep 0.1; done`;
      const id = await allocationOf(shellJob("logs", script));
      const controller = new AbortController();
      const followed = client.logs(id, "task", { follow: true, signal: controller.signal });
      expect((await followed.next()).value).toBe("één");
      await client.allocations.signal(id, { Signal: "SIGUSR1" });
      expect((await followed.next()).value).toBe("two");
      const blocked = followed.next();
      controller.abort(new Error("enough"));
      await expect(blocked).rejects.toThrow("enough");

      expect(await Readable.from(client.logs(id, "task")).toArray()).toEqual(["één", "two"]);
      expect(await Readable.from(client.logs(id, "task", { type: "stderr" })).toArray()).toEqual(["oops"]);
    });
  });

  changeCases(setup);
});

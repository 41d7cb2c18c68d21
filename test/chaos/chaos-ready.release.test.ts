// A chaos run begins only once the members of a service have stopped restarting for each other.
import { Cluster, runChaos } from "steppe/testing";
import { expect, onTestFinished, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const REGIONS = ["us", "eu", "ap"];

test("with a default template of all instances, every member runs with the full list when the test begins", async () => {
  const cluster = await Cluster.start({ regions: REGIONS, natsNodes: 0, acl: true });
  onTestFinished(() => cluster.close());
  const job: Json = mockTaskJob("member", {
    driver: "raw_exec",
    config: { command: "/bin/sh", args: ["-c", "cp local/peers local/started-with; exec sleep 3600"] },
  });
  job.Multiregion = { Regions: REGIONS.map((Name) => ({ Name })) };
  // A task-level service registers only once its task runs, so no member has the full list at its first start.
  job.TaskGroups[0].Tasks[0].Services = [{ Name: "peer", Provider: "nomad" }];
  const EmbeddedTmpl = '{{ range nomadService "peer|all" }}{{ .Region }} {{ end }}';
  job.TaskGroups[0].Tasks[0].Templates = [{ EmbeddedTmpl, DestPath: "local/peers" }];
  const members = () =>
    Promise.all(
      REGIONS.map(async (region) => {
        const headers = { "X-Nomad-Token": cluster.token ?? "" };
        const get = (path: string) => call("GET", `${cluster.region(region).http}/v1/${path}`, undefined, { headers });
        const [{ ID, TaskStates }] = (await get("job/member/allocations")).body;
        const { text } = await get(`client/fs/cat/${ID}?path=task/local/started-with`);
        return { restarts: TaskStates.task.Restarts, peers: text };
      }),
    );
  let atStart: Awaited<ReturnType<typeof members>> = [];
  const look = async (): Promise<void> => {
    atStart = await members();
  };

  // The run lasts longer than the template's wait and splay, so that a late restart would show.
  const result = await runChaos(cluster, { jobs: [{ job }], durationMs: 11_000, checks: [{ atMs: 0, run: look }] });

  expect(result).toMatchObject({ verdict: "passed" });
  expect(result.notes.join()).not.toContain("despite");
  expect(atStart.map(({ peers }) => peers)).toEqual(REGIONS.map(() => "ap eu us "));
  expect(await members()).toEqual(atStart);
});

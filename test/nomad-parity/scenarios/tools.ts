// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// What dashboards and scripts rely on. Here each system is used through its own command.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import { call, type Json } from "../../support/api.ts";
import { jobFile, ON_FIRST_NODE, STDOUT } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";

const OWN = { ownCommand: true } as const;
const DASHBOARD_METRICS =
  /^nomad\.client\.(allocs\.(cpu\.(total_percent|allocated)|memory\.(rss|allocated))|(un)?allocated\.(cpu|memory|disk)|host\.(cpu\.(idle|total_percent)|disk|memory)|allocations\.)/;

const UNFORMATTED = `job "a" {
command="x"
args = [
"a" ,-1, ! b,
]
data=<<E
  \${ a }%{ if b ~} x %{ endif }
E
destination = f( a[0].b, {c=1},{} ) # one
é="\${ {a=1}.a }"   // two
list = [for k,v in m: v if k>=1]
nested = [{
a = 1
}]


}`;

export const scenarios: Scenarios = {
  async "job-commands"(s) {
    const action = 'action "greet" {\ncommand = "/bin/echo"\nargs = ["hello"]\n}';
    const group = "scaling {\nmin = 1\nmax = 3\n}\nupdate { max_parallel = 0 }";
    const stdin = jobFile({ group, task: action, script: "echo before; exec sleep 600" });
    await s.command("job run -detach -", { stdin, ...OWN });
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.file(ID, STDOUT);
    s.observe(
      "log from its end",
      await s.api("GET", `/v1/client/fs/logs/${ID}?task=main&type=stdout&origin=end&offset=0&plain=true`),
    );
    s.observe("action", await s.command("job action -i=false -job app -group g -task main greet", OWN));
    s.observe("scale at another index", (await s.attempt("job scale -detach -check-index 1 app 2", OWN)).code);
    await s.command("job scale -detach app 2", OWN);
    s.observe("events", (await s.command("job scaling-events app", OWN)).replace(/ +/g, " "));
    s.observe("policies", (await s.command("scaling policy list -verbose", OWN)).replace(/ +/g, " "));
    await s.command("job revert -detach app 0", OWN);
    await s.api("DELETE", "/v1/job/app");
    await s.command("job start -detach app", OWN);
    s.observe("tag", await s.command("job tag apply -name good -version 1 app", OWN));
    s.observe("untag", await s.command("job tag unset -name good app", OWN));
    for (const { Version, Stop } of (await s.api("GET", "/v1/job/app/versions")).Versions) {
      const { body } = await s.request("GET", `/v1/job/app/submission?version=${Version}`);
      s.observe(`version ${Version}`, { Stop, hasSource: body?.Source === stdin });
    }
  },

  async "var-put"(s) {
    const spec = join(s.system.folder, "spec.hcl");
    writeFileSync(spec, 'path = "from/file"\nitems {\nuser = "${me}"\ngone = "x"\n}');
    const put = async (path: string, args: string, stdin = "") => {
      await s.command(`var put ${args}`, { stdin, ...OWN });
      s.observe(path, (await s.api("GET", `/v1/var/${path}`)).Items);
    };
    await put("from/file", `-in hcl @${spec}`);
    await put("a/b", `-in hcl a/b @${spec} more=1 gone=`);
    await put("piped", "piped key=- at=\\@sign", "line\n");
    await put("json", "-", '{"Path": "json", "Items": {"a": "b"}}');
    s.observe("item in a pipe", await s.command("var get -item more a/b", OWN));
    s.observe("lock", await s.command("var lock -shell=false locked /bin/echo held", OWN));
    s.observe("released", (await s.api("GET", "/v1/var/locked")).Lock ?? null);
  },

  async fmt(s) {
    s.observe("output", await s.command("fmt -", { stdin: UNFORMATTED, ...OWN }));
    const JobHCL = 'job "a" {\nmeta {\nsame = "e\\u0301" == "é"\ntext = <<-E\n\u2003a\n\u2003 b\nE\n}\n}';
    s.observe("text", (await s.api("PUT", "/v1/jobs/parse", { JobHCL })).Meta);
  },

  async metrics(s) {
    await s.register(jobFile({ group: ON_FIRST_NODE }));
    const [{ ID }] = await s.allocations({ running: 1 });
    const isOurs = ({ Labels }: Json) => Labels.alloc_id === ID;
    const gaugesOf = async (http: string, holds: (it: Json) => boolean): Promise<Json[]> => {
      const read = async () => {
        const { Gauges } = (await call("GET", `${http}/v1/metrics`)).body;
        return Gauges.some(holds) && Gauges;
      };
      return await until("the gauges are there", read);
    };
    const gauges = await gaugesOf(s.system.nodeHttp, isOurs);
    const wanted = gauges.filter((it) => DASHBOARD_METRICS.test(it.Name) && (isOurs(it) || !it.Labels.alloc_id));
    s.observe(
      "labels",
      Object.fromEntries(wanted.map(({ Name, Labels }) => [Name, Object.keys(Labels).sort().join()])),
    );
    s.observe(
      "allocated",
      wanted
        .filter((it) => isOurs(it) && it.Name.endsWith(".allocated"))
        .map((it) => it.Value)
        .sort(),
    );
    const isAutopilot = ({ Name }: Json) => /autopilot\.(healthy|failure)/.test(Name);
    s.observe(
      "autopilot",
      (await gaugesOf(s.system.http.east, isAutopilot))
        .filter(isAutopilot)
        .map((it) => it.Name)
        .sort(),
    );
  },

  async "agent-facts"(s) {
    const { config, stats } = await s.api("GET", "/v1/agent/self");
    s.observe("self", [
      config.NodeName,
      config.Region,
      config.ACL.Enabled,
      config.Server.Enabled,
      stats.raft.num_peers,
    ]);
    for (const line of [
      "check",
      "check -min-peers 1",
      "agent-info",
      "operator autopilot health",
      "operator root keyring list",
    ]) {
      s.observe(line, (await s.attempt(line, OWN)).code);
    }
    s.observe(
      "scheduler",
      (await s.command("operator scheduler get-config", OWN))
        .match(/^(Scheduler|Memory|Reject|Pause|Preemption).*/gm)
        ?.map((it) => it.replace(/ +/g, " ")),
    );
    s.observe("api", JSON.parse(await s.command("operator api -X GET /v1/regions", OWN)));
    const { AllocDirStats, DiskStats } = (await call("GET", `${s.system.nodeHttp}/v1/client/stats`)).body;
    s.observe("disks", {
      hasReserve: AllocDirStats.Used + AllocDirStats.Available < AllocDirStats.Size,
      root: DiskStats.find((it: Json) => it.Mountpoint === "/")?.Device,
    });
  },
};

// Dynamic host volumes.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Json } from "../../support/api.ts";
import { jobFile, NO_RETRY, ON_FIRST_NODE } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";

const capability = (mode: string) =>
  `capability {\naccess_mode = "single-node-${mode}"\nattachment_mode = "file-system"\n}`;
const request = (name: string, mode: string) =>
  `volume "v" {\ntype = "host"\nsource = "${name}"\naccess_mode = "single-node-${mode}"\nattachment_mode = "file-system"\n}`;
const MOUNT = 'volume_mount {\nvolume = "v"\ndestination = "/data"\n}';

const lifeCycle =
  (ownCommand: boolean): Scenario =>
  async (s) => {
    const name = s.namespace;
    const stdin = `type = "host"\nname = "${name}"\nplugin_id = "mkdir"\nparameters { mode = "0777" }\n${ON_FIRST_NODE}\n${capability("single-writer")}`;
    await s.command("volume create -", { stdin, ownCommand });
    const [stub] = await s.until("/v1/volumes?type=host", ([it]) => it?.State === "ready");
    s.observe("stub", stub);
    s.observe("volume", await s.api("GET", `/v1/volume/host/${stub.ID}`));
    const group = `${NO_RETRY}\n${request(name, "single-writer")}`;
    await s.output({ id: "writer", driver: "exec", group, task: MOUNT, script: "echo kept > /data/file" });
    s.observe(
      "read later",
      await s.output({ id: "reader", driver: "exec", group, task: MOUNT, script: "cat /data/file" }),
    );

    await s.register(jobFile({ id: "holder", group }));
    await s.allocations({ complete: 2, running: 1 });
    for (const mode of ["single-writer", "multi-writer"]) {
      const plan = await s.attempt("job plan -", { stdin: jobFile({ id: "second", group: request(name, mode) }) });
      s.observe(`${mode} beside it`, plan.stdout.includes("failed to place"));
    }
    const remove = () => s.attempt(`volume delete -type host ${stub.ID}`, { ownCommand });
    s.observe("deleted while in use", (await remove()).code);
    s.observe(
      "status",
      (await s.command(`volume status -type host ${stub.ID}`, { ownCommand })).match(/^(Name|State|Plugin ID) +=.*/gm),
    );
    await s.api("DELETE", "/v1/job/holder");
    await s.allocations({ complete: 3 });
    s.observe("deleted", (await remove()).stdout);
    s.observe("afterwards", (await s.request("GET", `/v1/volume/host/${stub.ID}`)).status);
  };

export const scenarios: Scenarios = {
  "volume-created": lifeCycle(false),
  "volume-own-command": lifeCycle(true),

  async "volume-starts-system-job"(s) {
    await s.register(jobFile({ id: "agent", type: "system", group: request("logs", "single-writer") }));
    await s.until("/v1/job/agent/evaluations", (all) => all.some((it: Json) => it.Status === "complete"));
    const stdin = `type = "host"\nname = "logs"\nplugin_id = "mkdir"\n${ON_FIRST_NODE}\n${capability("single-writer")}`;
    await s.command("volume create -", { stdin });
    await s.allocations({ running: 1 });
    s.observe("started on", (await s.api("GET", "/v1/job/agent/allocations"))[0].NodeName);
  },

  async "volume-registered"(s) {
    const path = join(s.system.folder, "registered");
    mkdirSync(path);
    writeFileSync(join(path, "file"), "there before\n");
    const { ID } = (await s.api("GET", "/v1/nodes")).find((it: Json) => it.Name === "east-client-2");
    const stdin = `type = "host"\nname = "registered"\nnode_id = "${ID}"\nhost_path = "${path}"\ncapacity = "1GiB"\n${capability("writer")}`;
    await s.command("volume register -", { stdin, ownCommand: true });
    s.observe("stub", await s.until("/v1/volumes?type=host", ([it]) => it?.State === "ready"));
    const group = `${NO_RETRY}\n${request("registered", "writer")}`;
    s.observe("read", await s.output({ driver: "exec", group, task: MOUNT, script: "cat /data/file" }));
    for (const Volume of [{}, { Name: "a", PluginID: "none" }, { Name: "a", RequestedCapacityMinBytes: 2 }]) {
      s.observe(
        JSON.stringify(Volume),
        (await s.request("PUT", "/v1/volume/host/create", { Volume: { ...Volume, Namespace: s.namespace } })).status,
      );
    }
  },
};

// The order in which a group's tasks end when nobody stopped the job, and when their replacements start.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Json } from "../../support/api.ts";
import { jobFile, NO_RETRY, ON_FIRST_NODE, QUICK_UPDATE, STDOUT, taskBlock, templateBlock } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

const SIDECAR = 'lifecycle {\nhook = "prestart"\nsidecar = true\n}';
const POSTSTART = 'lifecycle { hook = "poststart" }';
const POSTSTOP = 'lifecycle { hook = "poststop" }';

const orderFile = (s: Session) => join(s.system.folder, `${s.namespace}.order`);
const note = (s: Session, text: string) => `echo $NOMAD_TASK_NAME ${text} >> ${orderFile(s)}`;
const awaitFiles = (...names: string[]) =>
  names.map((name) => `until [ -e $NOMAD_ALLOC_DIR/${name} ]; do sleep 0.1; done; `).join("");

/** Runs until it is signalled, and then takes a while to end. */
const lingering = (s: Session, seconds = 0.5) =>
  `trap '${note(s, "signalled")}; sleep ${seconds}; ${note(s, "ends")}; exit' INT TERM; echo > $NOMAD_ALLOC_DIR/$NOMAD_TASK_NAME; sleep 600 & wait`;

const allDead = ([first]: Json[]) =>
  first?.TaskStates != null && Object.values<Json>(first.TaskStates).every(({ State }) => State === "dead");

/** The task "main" ends once the others run. */
function ending(exitCode: number, leader: "main" | "boss"): Scenario {
  return async (s) => {
    const others = [
      taskBlock("proxy", lingering(s), SIDECAR),
      taskBlock("boss", lingering(s), `leader = ${leader === "boss"}`),
      leader === "boss" ? taskBlock("worker", lingering(s)) : "",
      taskBlock("last", note(s, "runs"), POSTSTOP),
    ];
    const script = `${awaitFiles("proxy", "boss", ...(leader === "boss" ? ["worker"] : []))}exit ${exitCode}`;
    const group = [NO_RETRY, ...others].join("\n");
    await s.register(jobFile({ type: "batch", group, script, task: `leader = ${leader === "main"}` }));
    const [{ ClientStatus }] = await s.until("/v1/job/app/allocations", allDead);
    s.observe("end", [ClientStatus, readFileSync(orderFile(s), "utf8")]);
  };
}

/** The task outlasts its signal until the scenario has seen its service go. */
function restarting(cause: "request" | "template"): Scenario {
  return async (s) => {
    const variable = "/v1/var/nomad/jobs/app";
    const untilListed = (count: number) => s.until("/v1/service/web", (all) => (all ?? []).length === count);
    const text = '{{ with nomadVar "nomad/jobs/app" }}{{ .word }}{{ end }}';
    const template = templateBlock("local/word", text, 'splay = "0s"\nwait {\nmin = "10ms"\nmax = "1s"\n}');
    const task = `kill_timeout = "30s"\nservice {\nname = "web"\nprovider = "nomad"\n}\n${template}`;
    const script = `trap 'echo signalled; until [ -e ${orderFile(s)} ]; do sleep 0.1; done; exit' INT; echo ready; sleep 600 & wait`;
    await s.api("PUT", variable, { Items: { word: "old" } });
    await s.register(jobFile({ script, task }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await Promise.all([s.file(ID, STDOUT), untilListed(1)]);

    const asked =
      cause === "request"
        ? s.request("PUT", `/v1/client/allocation/${ID}/restart`, {})
        : s.request("PUT", variable, { Items: { word: "new" } });
    await Promise.all([s.file(ID, STDOUT, "signalled"), untilListed(0)]);
    const { ClientStatus, TaskStates } = await s.api("GET", `/v1/allocation/${ID}`);
    s.observe("while unlisted", [ClientStatus, TaskStates.main.State, TaskStates.main.Restarts]);
    writeFileSync(orderFile(s), "");
    s.observe("request", (await asked).status);
    await untilListed(1);
  };
}

export const scenarios: Scenarios = {
  "ends-leader": ending(0, "main"),
  "ends-failure": ending(1, "boss"),

  async "ends-poststart-keeps-sidecar"(s) {
    const after = taskBlock("after", `${awaitFiles("proxy", "main")}sleep 1; ${note(s, "ends")}`, POSTSTART);
    const group = `${taskBlock("proxy", lingering(s, 0), SIDECAR)}\n${after}`;
    await s.register(jobFile({ type: "batch", group, script: "touch $NOMAD_ALLOC_DIR/main" }));
    await s.until("/v1/job/app/allocations", allDead);
    s.observe("order", readFileSync(orderFile(s), "utf8"));
  },

  /** The other task lasts until the scenario has seen the service go. */
  async "ends-services-first"(s) {
    const other = taskBlock(
      "other",
      `trap '' INT TERM; touch $NOMAD_ALLOC_DIR/other; until [ -e ${orderFile(s)} ]; do sleep 0.1; done`,
      'kill_timeout = "30s"',
    );
    const group = `${NO_RETRY}\nservice {\nname = "web"\nprovider = "nomad"\n}\n${other}`;
    const script = `trap 'exit 1' HUP; ${awaitFiles("other")}echo ready; sleep 600 & wait`;
    await s.register(jobFile({ type: "batch", group, script }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.file(ID, STDOUT);
    await s.until("/v1/service/web", (all) => all?.length === 1);
    await s.api("PUT", `/v1/client/allocation/${ID}/signal`, { Task: "main", Signal: "SIGHUP" });
    await s.until("/v1/service/web", (all) => !all?.length);
    s.observe("meanwhile", (await s.api("GET", `/v1/allocation/${ID}`)).ClientStatus);
    writeFileSync(orderFile(s), "");
    await s.allocations({ failed: 1 });
  },

  "restart-unlists-by-request": restarting("request"),
  "restart-unlists-by-template": restarting("template"),

  async "signal-while-stopping"(s) {
    const script = `trap 'echo stopping' INT; trap '${note(s, "got SIGUSR1")}; exit 7' USR1; echo ready; while :; do sleep 0.1; done`;
    await s.register(jobFile({ script, task: 'kill_timeout = "30s"' }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.file(ID, STDOUT);
    await s.api("DELETE", "/v1/job/app");
    await s.file(ID, STDOUT, "stopping");
    s.observe("exec", (await s.attempt(["alloc", "exec", "-i=false", "-t=false", ID, "/bin/echo", "inside"])).stdout);
    await s.api("PUT", `/v1/client/allocation/${ID}/signal`, { Signal: "SIGUSR1" });
    const [{ TaskStates }] = await s.until("/v1/job/app/allocations", allDead);
    s.observe("signal", readFileSync(orderFile(s), "utf8"));
    const { ExitCode, Message } = TaskStates.main.Events.find((it: Json) => it.Type === "Terminated");
    // Nomad can shut down a stopped task's executor before reading the exit code, and then reports -1 with this error.
    assert.equal(ExitCode, Message.startsWith("executor: error waiting on process") ? -1 : 7);
  },

  async "ends-before-replacement"(s) {
    for (const node of ["east-client-1", "east-client-2"]) {
      const job = `${QUICK_UPDATE}\n${ON_FIRST_NODE.replace("east-client-1", node)}`;
      await s.register(
        jobFile({ job, script: `${note(s, "starts")}; ${lingering(s, 2)}`, task: `env { NODE = "${node}" }` }),
      );
      const runs = (it: Json) => it.NodeName === node && it.ClientStatus === "running";
      const { ID } = (await s.until("/v1/job/app/allocations", (all) => all.some(runs))).find(runs);
      await s.file(ID, "alloc/main");
    }
    s.observe("order", readFileSync(orderFile(s), "utf8"));
  },
};

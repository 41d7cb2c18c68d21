// The order in which a group's tasks end when nobody stopped the job, and when their replacements start.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Json } from "../../support/api.ts";
import { jobFile, NO_RETRY, ON_FIRST_NODE, QUICK_UPDATE, STDOUT, taskBlock } from "../job-file.ts";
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

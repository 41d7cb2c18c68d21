// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references as jobs write them, not JavaScript's
// The values that a task gets: its variables, and what references and templates become in each part of a job.
import type { Json } from "../../support/api.ts";
import { jobFile, NO_RETRY, ON_FIRST_NODE, quoted, STDOUT, templateBlock } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";

const END = "end of list";

/** A `config` whose task prints each of these arguments, as the job stores them, on a line. */
function printing(args: readonly string[]): string {
  return `command = "/usr/bin/busybox"\nargs = [${["printf", "%s\\n", ...args, END].map(quoted).join(", ")}]`;
}

const block = (name: string, values: Readonly<Record<string, string>>) =>
  `${name} = {\n${Object.entries(values)
    .map(([key, value]) => `${quoted(key)} = ${quoted(value)}\n`)
    .join("")}}\n`;

/** Observes what each argument became. If the task did not start, all are "refused". */
async function observeArguments(s: Session, args: readonly string[], job = "app"): Promise<void> {
  const { ID, ClientStatus } = await s.ended(job);
  const lines = ClientStatus === "failed" ? [] : (await s.file(ID, STDOUT, END)).split("\n");
  for (const [n, arg] of args.entries()) s.observe(arg.replaceAll("/", "|"), lines[n] ?? "refused");
}

/** Not through a shell, which would drop names with dashes and dots. */
const PRINT_ENV = `command = "/usr/bin/busybox"\nargs = ["env", "END=${END}"]`;

async function observeVariables(s: Session, names: RegExp, job = "app"): Promise<void> {
  const output = await s.file((await s.ended(job)).ID, STDOUT, END);
  for (const [, name = "", value] of output.matchAll(/^([^=\n]+)=(.*)$/gm))
    if (names.test(name)) s.observe(name, value);
}

const batch = { type: "batch", job: ON_FIRST_NODE, group: NO_RETRY };

export const scenarios: Scenarios = {
  async "config-templates"(s) {
    const args = [
      "$${WHO}",
      "$$${WHO}",
      "$$ $ %% % {}",
      "$${UNSET:-fallback}",
      "%%{http_code}",
      '${env["a.b"]}',
      "${a.b} ${env.WHO} $${WHO}",
      "${ WHO }",
      "a ${~WHO~} b",
      "${node.attr.kernel.name} ${node.unique.name}",
      '${attr["kernel"].name} ${node["datacenter"]}',
      "${NOMAD_PORT_web_ui + 1}",
      "${N / 2} ${N % 2} ${N * 1.5}",
      '${WHO == "world" ? "yes" : "no"}',
      "%{ if N > 5 }big%{ else }small%{ endif }",
      "%{ for n in [1, 2] }<${n}>%{ endfor }",
      '${upper(WHO)} ${lower("A")} ${reverse(WHO)} ${strlen(WHO)} ${substr(WHO, 1, 2)}',
      "${abs(-1)} ${int(N / 2)} ${min(N, 3)} ${max(N, 3)} ${length([1, 2])}",
      '${hasindex(env, "WHO")} ${hasindex(env, "UNSET")} ${coalesce(null, WHO)}',
      '${jsonencode({ a = [WHO] })} ${jsondecode(LIST)[1]} ${concat(["a"], ["b"])[1]}',
      "${ESCAPED}",
      "${ESCAPED} $${}",
    ];
    const env = block("env", { WHO: "world", N: "7", "a.b": "dotted", LIST: '["x", "y"]', ESCAPED: "$${UNSET} %%{x}" });
    const group = `${NO_RETRY}\nnetwork {\nport "web-ui" { static = 9124 }\n}`;
    await s.register(jobFile({ ...batch, group, config: printing(args), task: env }));
    await observeArguments(s, args);

    const list = `command = "/usr/bin/busybox"\nargs = ${quoted("${jsondecode(ARGS)}")}`;
    const task = block("env", { ARGS: `["echo", "a list\\n${END}"]` });
    await s.register(jobFile({ ...batch, id: "list", config: list, task }));
    await observeArguments(s, ["a template that gives a list"], "list");

    const script = 'WHO=shell; echo "$$${WHO} $$${UNSET:-fallback}"';
    s.observe("escapes in a job file", await s.output({ id: "file", script }));
  },

  async "config-refused"(s) {
    const args = ["${UNSET} ${WHO}", "${UNSET:-${WHO}} $${WHO}", "%{http_code} ${upper(WHO)}", "${WHO#w} ${1} ${"];
    await s.register(jobFile({ ...batch, config: printing(args), task: block("env", { WHO: "world" }) }));
    await observeArguments(s, args);
    await s.register(jobFile({ ...batch, id: "position", config: printing(["${1}"]) }));
    await observeArguments(s, ["${1}"], "position");
  },

  async "variable-names"(s) {
    const meta = block("meta", { "team-name": "ops", "app.version": "1.2", größe: "L", "of-${node.datacenter}": "dc" });
    const ports = 'port "web-ui" { static = 9125 }\nport "mapped" {\nstatic = 9126\nto = 80\n}';
    const env = block("env", {
      APP_PORT: "${NOMAD_PORT_web-ui} ${NOMAD_ADDR_web-ui} ${NOMAD_HOST_ADDR_web-ui}",
      APP_META: "${NOMAD_META_team-name} ${NOMAD_META_TEAM-NAME} ${NOMAD_META_app.version}",
      APP_CLEANED: "${NOMAD_PORT_web_ui}",
      "APP-dashed.name": "kept",
    });
    const names = ["NOMAD_ALLOC_PORT_web-ui", "NOMAD_PORT_web-ui", "NOMAD_PORT_web_ui", "NOMAD_META_app.version"];
    const data = `APP_TEMPLATE=${names.map((name) => `<{{ env "${name}" }}>`).join("")}`;
    const task = `${env}${templateBlock("local/env", data, "env = true")}`;
    const group = `${NO_RETRY}\n${meta}network {\n${ports}\n}`;
    await s.register(jobFile({ ...batch, group, task, config: PRINT_ENV }));
    await observeVariables(s, /^APP|^NOMAD_(META_(?!OF_)|.*(PORT|ADDR|IP)_)/);
  },

  async "variables-of-task-ports"(s) {
    const ofTask = (label: string, port: number) =>
      `resources {\nnetwork {\nport "${label}" { static = ${port} }\n}\n}`;
    const task = (name: string, more: string) =>
      `task "${name}" {\ndriver = "raw_exec"\nconfig {\n${PRINT_ENV}\n}\n${more}\n}`;
    const tasks = `${task("main", ofTask("own", 9127))}\n${task("side", ofTask("other", 9128))}`;
    await s.register(`job "app" {\ntype = "batch"\ngroup "g" {\n${tasks}\n}\n}`);
    await observeVariables(s, /^NOMAD_.*(PORT|ADDR|IP|IPv4)_/);
  },

  async "variable-layers"(s) {
    await s.api("PUT", "/v1/var/nomad/jobs/app", { Items: { password: "sesame" } });
    const env = block("env", {
      CHECKPOINT_DISABLE: "${CHECKPOINT_DISABLE},more",
      APP_SOCKET: "${NOMAD_UNIX_ADDR}",
      APP_SECRET: "${secret.db.password}",
      APP_META: "${NOMAD_META_place}",
      APP_UNKNOWN: "${UNSET} ${APP_LATE} $${NOMAD_TASK_NAME}",
      APP_OVERRIDDEN: "by env",
      NOMAD_TOKEN: "by env",
      NOMAD_DC: "by env",
    });
    const task = `${env}
      ${block("meta", { place: "${node.unique.name} ${NOMAD_TASK_NAME} ${PATH}" })}
      identity { env = true }
      secret "db" {\nprovider = "nomad"\npath = "nomad/jobs/app"\n}
      ${templateBlock("local/env", "APP_LATE='${NOMAD_TASK_NAME}'\nAPP_OVERRIDDEN=by template", "env = true")}`;
    await s.register(jobFile({ ...batch, task, config: PRINT_ENV }));
    await observeVariables(s, /^APP|^(CHECKPOINT_DISABLE|NOMAD_TOKEN|NOMAD_DC)$/);
  },

  async "variables-of-another-user"(s) {
    const task = block("env", { APP_HOME: "${HOME}" });
    await s.register(jobFile({ ...batch, driver: "exec", task, config: PRINT_ENV }));
    await observeVariables(s, /^(APP_HOME|HOME|USER|LOGNAME|XDG_STATE_HOME)$/);
  },

  async "optional-meta"(s) {
    const args = [
      "<${NOMAD_META_limit}>",
      "<${NOMAD_META_LIMIT}>",
      "<${LIMIT}>",
      "${NOMAD_META_given}",
      "${NOMAD_META_preset}",
      "${DEFAULT}",
      "${MUST}",
    ];
    const job = `${block("meta", { preset: "by job" })}parameterized { meta_optional = ["limit", "given", "preset"] }`;
    const data = `DEFAULT=<{{ envOrDefault "NOMAD_META_limit" "5" }}>\nMUST=<{{ mustEnv "NOMAD_META_given" }}>`;
    const task = `${block("env", { LIMIT: "${NOMAD_META_limit}" })}${templateBlock("local/env", data, "env = true")}`;
    await s.register(jobFile({ ...batch, job, task, config: printing(args) }));
    const { DispatchedJobID } = await s.api("PUT", "/v1/job/app/dispatch", { Meta: { given: "by dispatch" } });
    await observeArguments(s, args, encodeURIComponent(DispatchedJobID));
  },

  async "service-references"(s) {
    await s.api("PUT", "/v1/var/nomad/jobs/app", { Items: { host: "db.example" } });
    const service = (name: string, port: string, tags: readonly string[]) =>
      `service {\nprovider = "nomad"\nname = "${name}"\nport = ${quoted(port)}\ntags = [${tags.map(quoted).join(", ")}]\n}\n`;
    const tags = [
      "${NOMAD_META_tier}",
      "${NOMAD_PORT_web_ui}",
      "${NOMAD_PORT_web-ui}",
      "$${NOMAD_META_tier}",
      "${UNSET}",
    ];
    const group = `${block("meta", { tier: "group", label: "web-ui" })}network {\nport "web-ui" { static = 9129 }\n}
      ${service("of-group", "${NOMAD_META_label}", tags)}`;
    const task = `${block("meta", { tier: "task" })}${block("env", { HOST: "${secret.db.host}" })}
      secret "db" {\nprovider = "nomad"\npath = "nomad/jobs/app"\n}
      ${service("of-task", "web-ui", [...tags, "${HOST}"])}`;
    await s.register(jobFile({ group, task }));
    for (const name of ["of-group", "of-task"]) {
      const [{ Tags, Address, Port }] = await s.until(`/v1/service/${name}`, (all: Json[]) => all.length > 0);
      s.observe(name, { Tags, Address, Port });
    }
  },
};

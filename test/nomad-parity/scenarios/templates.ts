// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// What templates render, and when they render again.

import { eventually } from "@steppe/runtime/internal";
import { jobFile, NO_RETRY, STDOUT, taskBlock, templateBlock } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";
import type { Session } from "../session.ts";
import { EXPRESSIONS, REFUSED_EXPRESSIONS } from "../template-expressions.ts";

const SEPARATOR = "\n-----\n";

/** Renders the expressions in one template, and observes each result. */
export async function observeRendered(s: Session, expressions: readonly string[], more = ""): Promise<void> {
  const data = expressions.map((it) => (it.includes("{{") ? it : `{{ ${it} }}`)).join(SEPARATOR);
  const results = (await s.output({ task: templateBlock("local/out", data) + more, script: "cat local/out" })).split(
    SEPARATOR,
  );
  for (const [n, expression] of expressions.entries()) s.observe(expression, results[n]);
}

export const scenarios: Scenarios = {
  "template-functions": (s) => observeRendered(s, EXPRESSIONS),

  async "template-bytes"(s) {
    const task = templateBlock("local/out", 'é{{ "/u3+7Q==" | base64Decode }}');
    s.observe("bytes", await s.output({ task, script: "od -An -tx1 local/out" }));
  },

  async "template-errors"(s) {
    const outcomes = REFUSED_EXPRESSIONS.map(async (expression, n) => {
      const task = templateBlock("local/out", `{{ ${expression} }}`);
      await s.register(jobFile({ id: `app-${n}`, type: "batch", script: "true", group: NO_RETRY, task }));
      s.observe(expression, (await s.ended(`app-${n}`)).ClientStatus);
    });
    await Promise.all(outcomes);
  },

  async "template-consul"(s) {
    const { consul } = s.system;
    const db = { Name: "db", Address: "10.0.0.1", Port: 1 };
    await consul.api("PUT", "agent/service/register", { ...db, ID: "up", Tags: ["v1.2"], Meta: { zone: "a" } });
    await consul.api("PUT", "agent/service/register", { ...db, ID: "down", Check: { TTL: "1h" } });
    for (const key of ["a/x", "a/y", "b/z"]) await consul.api("PUT", `kv/app/${key}`, key);
    await eventually("Consul's catalog has both", async () => {
      if ((await consul.api("GET", "health/service/db")).length < 2) throw new Error("not yet");
    });
    await observeRendered(s, [
      ...['"db"', '"db" "any"', '"db|critical"', '"v1.2.db"'].map(
        (it) => `{{ range service ${it} }}{{ .ID }} {{ .Status }};{{ end }}`,
      ),
      '{{ range service "db" }}{{ .NodeTaggedAddresses.lan }}{{ end }}',
      '{{ range $zone, $all := service "db" | byMeta "zone" }}{{ $zone }}{{ len $all }}{{ end }}',
      "{{ with node }}{{ .Node.Node }}{{ range .Services }} {{ .ID }}{{ end }}{{ end }}",
      "{{ range nodes }}{{ .Node }} {{ .Address }}{{ end }}",
      "datacenters",
      '{{ range $top, $pairs := tree "app" | byKey }}{{ $top }}:{{ range $pairs }}{{ .Key }}{{ end }} {{ end }}',
      'tree "app" | explode | toJSON',
      "caRoots | len",
    ]);
  },

  async "template-once"(s) {
    const read = '{{ with nomadVar "nomad/jobs/app" }}{{ .n }}{{ end }}';
    await s.api("PUT", "/v1/var/nomad/jobs/app", { Items: { n: "first" } });
    const task =
      templateBlock("local/once", read, "once = true") + templateBlock("local/always", read, 'change_mode = "noop"');
    await s.register(jobFile({ task }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.api("PUT", "/v1/var/nomad/jobs/app", { Items: { n: "second" } });
    await s.file(ID, "main/local/always", "second");
    s.observe("once", await s.file(ID, "main/local/once", ""));
    s.observe("restarts", (await s.api("GET", `/v1/allocation/${ID}`)).TaskStates.main.Restarts);
  },

  async "template-below-alloc"(s) {
    const task = templateBlock("alloc/data/greeting", "hello\n");
    const read = (path: string) => `/usr/bin/busybox cat ${path}/data/greeting || echo missing`;
    for (const driver of ["raw_exec", "exec"]) {
      const output = await s.output({
        id: driver,
        driver,
        task,
        script: `${read("alloc")}\n${read("$NOMAD_ALLOC_DIR")}`,
      });
      const [relative, shared] = output.split("\n");
      s.observe(driver, { relative, shared });
    }
  },

  async "template-file"(s) {
    const task = templateBlock(
      "local/copy",
      '{{ file (env "NOMAD_TASK_DIR" | printf "%s/source") }}',
      'change_mode = "noop"',
    );
    const group = taskBlock(
      "before",
      "mkdir -p ../main/local; printf first > ../main/local/source",
      'lifecycle { hook = "prestart" }',
    );
    await s.register(
      jobFile({ group, task, script: "cat local/copy; echo; echo second > local/source; exec sleep 600" }),
    );
    const [{ ID }] = await s.allocations({ running: 1 });
    s.observe("at the start", await s.file(ID, STDOUT));
    s.observe("followed", await s.file(ID, "main/local/copy", "second"));
  },

  async "secret-block"(s) {
    await s.api("PUT", "/v1/var/nomad/jobs/app", { Items: { user: "ada" } });
    await s.system.vault.api("PUT", "secret/data/block", { data: { password: "a b" } });
    const task = `vault {}
      secret "own" {\nprovider = "nomad"\npath = "nomad/jobs/app"\n}
      secret "db" {\nprovider = "vault"\npath = "secret/data/block"\nconfig { engine = "kv_v2" }\n}
      env { LOGIN = "\${secret.own.user}:\${secret.db.password}" }`;
    s.observe("output", await s.output({ task, script: 'echo "$LOGIN"' }));
  },
};

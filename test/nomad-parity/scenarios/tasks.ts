// What a task sees: its environment, files and signals, and what becomes of its output and exit code.
import type { Json } from "../../support/api.ts";
import { jobFile, ON_FIRST_NODE, STDOUT, taskBlock } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";

export const scenarios: Scenarios = {
  async "task-environment"(s) {
    const group = `${ON_FIRST_NODE}\nmeta { tier = "web" }\nnetwork {\nport "http" { static = 9123 }\n}`;
    const task = `env {\nAPP_NODE = "\${node.unique.name}"\nAPP_TIER = "\${NOMAD_META_tier}"\nAPP_TEXT = "a 'b' ü"\n}`;
    await s.register(jobFile({ type: "batch", group, task, script: "env; echo end of list" }));
    const [{ ID }] = await s.allocations({ complete: 1 });
    const output = (await s.file(ID, STDOUT, "end of list")).replace(`=${ID.slice(0, 8)}\n`, "=<short id>\n");
    for (const [, name = "", value] of output.matchAll(/^(NOMAD_\w+|APP_\w+|PWD)=(.*)$/gm)) s.observe(name, value);
  },

  async "task-files"(s) {
    await s.api("PUT", "/v1/var/nomad/jobs/app", { Items: { password: "sesame" } });
    const task = `dispatch_payload { file = "input" }
      template {
        data        = "{{ with nomadVar \\"nomad/jobs/app\\" }}{{ .password }}{{ end }} for {{ env \\"NOMAD_META_user\\" }}"
        destination = "secrets/login"
        perms       = "640"
      }`;
    const script =
      "cat local/input secrets/login; ls -l local/input secrets/login | cut -c1-10; ls -d tmp ../alloc/*; echo end of list";
    await s.register(jobFile({ type: "batch", job: 'parameterized { meta_required = ["user"] }', task, script }));
    s.observe("without its meta", (await s.attempt("job dispatch app")).code);
    await s.command("job dispatch -meta user=ada app -", { stdin: "payload\n" });
    const [{ ID }] = await s.allocations({ complete: 1 });
    s.observe("output", await s.file(ID, STDOUT, "end of list"));
    const secret = await s.request("GET", `/v1/client/fs/cat/${ID}?path=main/secrets/login`);
    s.observe("secret readable over HTTP", secret.text.includes("sesame"));
    s.observe(
      "listed",
      (await s.api("GET", `/v1/client/fs/ls/${ID}`)).map((it: Json) => it.Name),
    );
    s.observe("missing file", (await s.request("GET", `/v1/client/fs/stat/${ID}?path=missing`)).status);
  },

  async "identity-file"(s) {
    const task = "identity { file = true }";
    const [mode, cat] = ["stat -c %a", "cat"].map((it) => `/usr/bin/busybox ${it} secrets/nomad_token`);
    const script = `${mode}; ${cat} >tmp/copy && echo readable`;
    s.observe("exec", await s.output({ id: "exec", driver: "exec", task, script }));
    s.observe("raw_exec", await s.output({ id: "raw", task, script }));
    s.observe(
      "exec with a user",
      await s.output({ id: "user", driver: "exec", task: `${task}\nuser = "nobody"`, script }),
    );
  },

  async "memory-max"(s) {
    const job = jobFile({ type: "batch", script: "echo $NOMAD_MEMORY_MAX_LIMIT" });
    await s.register(job.replace("memory = 64", "memory = 64\nmemory_max = 128"));
    s.observe("limit", await s.file((await s.ended("app")).ID, STDOUT));
  },

  async "task-pwd"(s) {
    // The shell corrects its own PWD.
    const script = `tr '\\0' '\\n' </proc/$$/environ | grep -qx "PWD=$(pwd)" && echo true || echo false`;
    s.observe("is the working directory", await s.output({ script }));
  },

  async "task-signals"(s) {
    const script = "trap 'echo HUP' HUP; trap 'echo USR1; exit' USR1; echo ready; while :; do sleep 0.2; done";
    await s.register(jobFile({ script, task: 'kill_signal = "SIGUSR1"' }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.file(ID, STDOUT, "ready");
    await s.command(`alloc signal -s SIGHUP ${ID}`);
    await s.file(ID, STDOUT, "HUP");
    s.observe("exec", await s.attempt(["alloc", "exec", "-i=false", ID, "/bin/sh", "-c", "exit 7"]));
    await s.api("DELETE", "/v1/job/app");
    s.observe("output", await s.file(ID, STDOUT, "USR1"));
  },

  async "task-children"(s) {
    const worker = "(trap 'echo worker signalled; exit' TERM; echo ready; until [ -e drained ]; do sleep 0.2; done) &";
    const script = `trap 'touch drained; wait; echo master done; exit' TERM; ${worker} wait`;
    await s.register(jobFile({ script, task: 'kill_signal = "SIGTERM"' }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.file(ID, STDOUT, "ready");
    await s.api("DELETE", "/v1/job/app");
    s.observe("output", await s.file(ID, STDOUT, "master done"));
  },

  async "task-failure"(s) {
    const group = 'restart {\nattempts = 1\ndelay = "0s"\n}\nreschedule { attempts = 0 }';
    const script = "echo >> runs; printf 'ü\\r\\n\\trun %d' $(wc -l < runs); echo oops >&2; exit 3";
    await s.register(jobFile({ type: "batch", group, script }));
    const [{ ID, TaskStates }] = await s.allocations({ failed: 1 });
    const { Events, ...state } = TaskStates.main;
    s.observe("state", state);
    s.observe(
      "events",
      Events.map((it: Json) => `${it.Type} ${it.ExitCode}`),
    );
    s.observe("stderr", await s.file(ID, "alloc/logs/main.stderr.0", "oops\noops\n"));
    await s.file(ID, STDOUT, "run 2");
    s.observe("stdout", await s.command(`alloc logs -stdout ${ID}`));
  },

  async "log-rotation"(s) {
    await s.register(jobFile({ type: "batch", script: "seq -f %039.0f 90000; echo end" }));
    const [{ ID }] = await s.allocations({ complete: 1 });
    const last = await s.file(ID, "alloc/logs/main.stdout.3", "end");
    const text = await s.file(ID, "alloc/logs/main.stdout.2");
    s.observe("whole lines", [/^(\d{39}\n)+$/.test(text), /^(\d{39}\n)+end\n$/.test(last)]);
    s.observe("lines missing between the files", Number(last.slice(0, 39)) - Number(text.slice(-40)) - 1);
    s.observe("within the size limit", text.length <= 2 ** 20);
  },

  async "task-order"(s) {
    const script = "echo $NOMAD_TASK_NAME >> $NOMAD_ALLOC_DIR/order";
    const hooks = ["poststop", "prestart"].map((hook) => taskBlock(hook, script, `lifecycle { hook = "${hook}" }`));
    await s.register(jobFile({ type: "batch", script, group: hooks.join("\n") }));
    const [{ ID }] = await s.allocations({ complete: 1 });
    s.observe("order", await s.file(ID, "alloc/order", "poststop"));
  },
};

// How a task's process is started, what it is confined to, and what remains of it.
import { readFile } from "node:fs/promises";
import { until } from "@steppe/runtime/internal";
import { jobFile, NO_RETRY, STDOUT, taskBlock, templateBlock } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";

const SHARED = `${NO_RETRY}\nvolume "v" {\ntype = "host"\nsource = "shared"\nread_only = true\n}`;
const mount = (destination: string) => `volume_mount {\nvolume = "v"\ndestination = "${destination}"\n}\n`;

export const scenarios: Scenarios = {
  async "own-program"(s) {
    const task = templateBlock("local/app", "#!/usr/bin/busybox sh\necho started\necho end of output\n");
    const forms = ["raw_exec", "exec"].flatMap((driver) =>
      ["local/app", "app"].map((command) => ({ driver, command })),
    );
    await Promise.all(
      forms.map(async ({ driver, command }, n) => {
        s.observe(
          `${driver} ${command}`,
          await s.output({ id: `app-${n}`, driver, config: `command = "${command}"`, task }),
        );
      }),
    );
  },

  async "exec-root"(s) {
    const files = ["app.conf", "etc/app/a.conf"].map((it) => templateBlock(it, `${it}\n`));
    const mounts = ["/etc/myapp", "data", "/usr/share/myapp"].map(mount);
    const task = [...files, templateBlock("secrets/key", "private\n", 'perms = "600"'), ...mounts].join("");
    const script = `pwd; cat app.conf /etc/app/a.conf secrets/key; echo 1 > pid; cat /pid
      cat /etc/myapp/greeting data/greeting /usr/share/myapp/greeting; touch data/x 2>/dev/null || echo read-only
      test -d /sys/class && echo sys; echo $USER $HOME; id -u; grep Cap[EA] /proc/self/status; echo out > /dev/stdout`;
    s.observe("output", (await s.output({ driver: "exec", group: SHARED, task, script })).split("\n"));
  },

  async "exec-options"(s) {
    const run = (id: string, options: string, script: string) => {
      const args = JSON.stringify(["sh", "-c", `${script}; echo end of output`]);
      return s.output({ id, driver: "exec", config: `command = "/usr/bin/busybox"\nargs = ${args}\n${options}` });
    };
    const [capabilities, hostPids] = await Promise.all([
      run(
        "caps",
        'cap_drop = ["all"]\ncap_add = ["net_bind_service"]',
        "grep CapEff /proc/self/status; httpd -p 127.0.0.9:80 && echo bound",
      ),
      run("pids", 'pid_mode = "host"', "test $(ls -d /proc/[0-9]* | wc -l) -gt 10 && echo many"),
    ]);
    s.observe("output", { capabilities, hostPids });
  },

  async "dotted-variables"(s) {
    const task = 'env = { "discovery.type" = "single", "c-d" = "e" }';
    await s.register(jobFile({ type: "batch", config: 'command = "/usr/bin/env"', task }));
    const text = await s.file((await s.ended("app")).ID, STDOUT, "discovery.type");
    s.observe("variables", text.match(/^(discovery.type|c.d)=.*/gm)?.sort());
  },

  async "leftover-children"(s) {
    await s.register(jobFile({ script: "(setsid sh -c 'echo $$; exec sleep 400' &); exec sleep 400" }));
    const [{ ID }] = await s.allocations({ running: 1 });
    const pid = Number(await s.file(ID, STDOUT));
    await s.api("DELETE", "/v1/job/app");
    await s.allocations({ complete: 1 });
    const commandLine = () => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
    s.observe("ended", await until("the child has ended", async () => (await commandLine()) === ""));
  },

  async "restart-hooks"(s) {
    const script = "echo $NOMAD_TASK_NAME >> $NOMAD_ALLOC_DIR/order";
    const hooks = [
      taskBlock("before", script, 'lifecycle { hook = "prestart" }'),
      taskBlock(
        "after",
        `until tail -1 $NOMAD_ALLOC_DIR/order | grep -q main; do sleep 0.1; done; ${script}`,
        'lifecycle { hook = "poststart" }',
      ),
    ];
    await s.register(jobFile({ script: `${script}; exec sleep 600`, group: hooks.join("\n") }));
    const [{ ID }] = await s.allocations({ running: 1 });
    await s.until(`/v1/allocation/${ID}`, ({ TaskStates }) => TaskStates.after.State === "dead");
    await s.command(`alloc restart -all-tasks ${ID}`);
    s.observe("order", await s.file(ID, "alloc/order", "after\nbefore\nmain\nafter\n"));
  },
};

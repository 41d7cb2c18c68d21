// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// Services and checks of the provider "nomad", and artifacts.
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import { serve } from "../../integrations/loopback.ts";
import type { Json } from "../../support/api.ts";
import { jobFile, quoted } from "../job-file.ts";
import type { Scenarios } from "../scenario.ts";
import { observeRendered } from "./templates.ts";

/** Answers with the status that the path names, redirects to a failure, and passes `/host` only for one name. */
const SITE = `require("node:http").createServer(({ url, headers }, reply) => {
  const status = url === "/host" ? (headers.host === "shop.test" ? 200 : 400) : Number(url.slice(1));
  reply.writeHead(status, status === 302 ? { Location: "/500" } : {}).end();
}).listen(process.env.NOMAD_PORT_http, "127.0.0.1")`;

export const scenarios: Scenarios = {
  async "service-variables"(s) {
    const task = `env {\nTIER = "web"\nHOST = "db.test"\n}
      service {\nprovider = "nomad"\nname = "db"\nport = "http"\naddress = "\${HOST}"\ntags = ["\${TIER}", "v1.2", "\${NOMAD_TASK_NAME}"]\n}`;
    await s.register(jobFile({ id: "db", group: 'network {\nport "http" {}\n}', task }));
    const [{ Address, Tags }] = await s.until("/v1/service/db", (all) => all.length > 0);
    s.observe("service", { Address, Tags });
    await observeRendered(
      s,
      ['"web.db"', '"v1.2.db"', '"other.db"', '1 "key" "db"'].map(
        (it) => `{{ range nomadService ${it} }}{{ .Address }}{{ end }}`,
      ),
    );
  },

  async "http-checks"(s) {
    const checks = ["host", "204", "302", "304", "429"].map(
      (name) =>
        `check {\nname = "${name}"\ntype = "http"\npath = "/${name}"\ninterval = "1s"\ntimeout = "1s"\nheader { Host = ["shop.test"] }\n}`,
    );
    const group = `network {\nport "http" {}\n}\nservice {\nprovider = "nomad"\nname = "site"\nport = "http"\n${checks.join("\n")}\n}`;
    await s.register(
      jobFile({ group, config: `command = ${quoted(process.execPath)}\nargs = ["-e", ${quoted(SITE)}]` }),
    );
    const [{ ID }] = await s.allocations({ running: 1 });
    const answered = async () => {
      const results: Json[] = Object.values(await s.api("GET", `/v1/client/allocation/${ID}/checks`));
      return results.length === checks.length && results.every((it) => it.StatusCode > 0) && results;
    };
    for (const it of await until("every check has an answer", answered))
      s.observe(it.Check, `${it.Status} ${it.StatusCode}`);
  },

  async artifacts(s) {
    const folder = join(s.system.folder, "artifacts");
    mkdirSync(join(folder, "app-1.0"), { recursive: true });
    writeFileSync(join(folder, "app-1.0/server"), "#!/bin/sh\nls local/inner local/zip/*; echo end of output\n");
    symlinkSync("server", join(folder, "app-1.0/link"));
    const zip =
      "import zipfile; z = zipfile.ZipFile('app.zip', 'w'); z.write('app-1.0/server'); i = zipfile.ZipInfo('app-1.0/link'); i.external_attr = 0o120777 << 16; z.writestr(i, 'server'); z.close()";
    execFileSync("python3", ["-c", zip], { cwd: folder });
    execFileSync("tar", ["czf", "app.tar.gz", "app-1.0/server"], { cwd: folder });
    using site = await serve(({ url = "", headers }, response) => {
      if (headers.authorization === `Basic ${btoa("ann:s@fe")}`) response.end(readFileSync(join(folder, url)));
      else response.writeHead(401).end();
    });
    const origin = site.address.replace("//", "//ann:s%40fe@");
    const sources = { local: "app-1.0/server", "local/inner": "app.tar.gz//*", "local/zip": "app.zip" };
    const task = Object.entries(sources).map(
      ([to, from]) => `artifact {\nsource = "${origin}/${from}"\ndestination = "${to}"\n}`,
    );
    const output = await s.output({ config: 'command = "local/server"', task: task.join("\n") });
    s.observe("output", output);
  },

  async "artifact-modes"(s) {
    const folder = join(s.system.folder, "artifact-modes");
    mkdirSync(folder);
    const pack = `mkdir -m 777 open; mkdir -m 750 group; touch open/666 open/775 open/600 open/4755
      for mode in 666 775 600 4755; do chmod $mode open/$mode; done; tar cf app.tar ./open group`;
    const zip = `import zipfile
with zipfile.ZipFile("app.zip", "w") as z:
  for name in ["open", "open/666", "open/775", "open/600"]: z.write(name)
  for name, flags in [("dos", 32), ("dos-read-only", 33)]:
    i = zipfile.ZipInfo(name); i.create_system = 0; i.external_attr = flags; z.writestr(i, "")`;
    execFileSync("sh", ["-ec", pack], { cwd: folder });
    execFileSync("python3", ["-c", zip], { cwd: folder });
    using site = await serve(({ url = "" }, response) => void response.end(readFileSync(join(folder, url))));
    const task = ["tar", "zip"].map(
      (kind) => `artifact {\nsource = "${site.address}/app.${kind}"\ndestination = "local/${kind}"\n}`,
    );
    const output = await s.output({ task: task.join("\n"), script: "stat -c '%n %a' local/*/* local/*/*/*" });
    for (const [, path = "", mode] of output.matchAll(/^local.(\S+) (\d+)$/gm)) s.observe(path, mode);
  },
};

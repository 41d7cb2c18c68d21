// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
// Programs that people really run, each under an isolating driver, and each answering a request.
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { jobFile, NO_RETRY, templateBlock } from "../nomad-parity/job-file.ts";
import { call } from "../support/api.ts";
import { logOf, portOf, runJob, stopJob } from "../support/job-runs.ts";
import { type Agent, runSteppe, startAgent } from "../support/steppe.ts";
import { mountAuthority, type RealProgram, startVault, trustRegion, vaultBlock } from "./real-programs.ts";

const PORT = `${NO_RETRY}\nnetwork {\nport "app" {}\n}\n`;

const NGINX_CONF = `daemon off;
pid /local/nginx.pid;
error_log stderr;
events {}
http {
  access_log off;
  {{ range split " " "client_body proxy fastcgi uwsgi scgi" }}{{ . }}_temp_path /tmp/{{ . }};{{ end }}
  server {
    listen 127.0.0.1:{{ env "NOMAD_PORT_app" }} ssl;
    ssl_certificate /secrets/site.pem;
    ssl_certificate_key /secrets/site.pem;
    return 200 "{{ with nomadVar "nomad/jobs/nginx" }}{{ .greeting }}{{ end }}";
  }
}`;
const SITE_PEM = '{{ with pkiCert "pki/issue/any" "common_name=shop.test" "ttl=1h" }}{{ .Cert }}{{ .Key }}{{ end }}';

let folder: string;
let vault: RealProgram;
let agent: Agent;

const start = () => startAgent("-dev", "-data-dir", join(folder, "data"), "-config", join(folder, "agent.hcl"));

describe("real programs", () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "steppe-programs-"));
    chmodSync(folder, 0o755);
    vault = await startVault(folder);
    writeFileSync(join(folder, "agent.hcl"), vaultBlock(vault));
    agent = await start();
    await trustRegion(vault, agent.http);
  });
  afterAll(async () => {
    for (const id of ["nginx", "redis", "bridged"]) await stopJob(agent.http, id);
    await Promise.all([agent.process.stop(), vault.process.kill()]);
    removeTreeSync(folder);
  });

  test("nginx serves with a certificate from Vault, and reloads when its template changes", async () => {
    const ca = await mountAuthority(vault, "pki");
    const greet = (greeting: string) => call("PUT", `${agent.http}/v1/var/nomad/jobs/nginx`, { Items: { greeting } });
    await greet("hello");
    const reload = 'change_mode = "signal"\nchange_signal = "SIGHUP"\nsplay = "0s"';
    const task = `vault {}\n${templateBlock("nginx.conf", NGINX_CONF, reload)}${templateBlock("secrets/site.pem", SITE_PEM, 'perms = "600"')}`;
    const config = 'command = "/usr/sbin/nginx"\nargs = ["-e", "stderr", "-c", "/nginx.conf"]';
    const port = portOf(await runJob(agent.http, jobFile({ id: "nginx", driver: "exec", group: PORT, config, task })));
    const page = () =>
      new Promise((resolve, reject) => {
        get({ host: "127.0.0.1", port, ca, servername: "shop.test", agent: false }, (it) => resolve(text(it))).on(
          "error",
          reject,
        );
      });
    await eventually("nginx answers", async () => expect(await page()).toBe("hello"));
    await greet("bonjour");
    await eventually("nginx has reloaded", async () => expect(await page()).toBe("bonjour"));
  });

  test("Redis keeps its data on a dynamic host volume, over a stop of the job and a restart of the agent", async () => {
    const volume = 'type = "host"\nname = "redis"\nparameters { uid = 65534 }';
    expect(await runSteppe(["volume", "create", "-address", agent.http, "-"], {}, volume)).toMatchObject({ code: 0 });
    const file = jobFile({
      id: "redis",
      driver: "exec",
      group: `${PORT}volume "v" {\ntype = "host"\nsource = "redis"\n}`,
      task: 'volume_mount {\nvolume = "v"\ndestination = "/var/lib/redis"\n}',
      config:
        'command = "redis-server"\nargs = ["--port", "${NOMAD_PORT_app}", "--dir", "/var/lib/redis", "--appendonly", "yes"]',
    });
    const ask = async (...command: string[]) => {
      const allocation = await runJob(agent.http, file);
      await logOf(agent.http, allocation, "Ready to accept");
      return execFileSync("redis-cli", ["-p", String(portOf(allocation)), ...command], { encoding: "utf8" });
    };
    expect(await ask("set", "answer", "42")).toBe("OK\n");
    await stopJob(agent.http, "redis");
    await agent.process.stop();
    agent = await start();
    expect(await ask("get", "answer")).toBe("42\n");
  });

  test("an exec task in a bridge network has the group's DNS servers, and knows its address", async () => {
    const group = `${NO_RETRY}\nnetwork {\nmode = "bridge"\nport "app" { to = 80 }\ndns { servers = ["127.0.0.53"] }\n}`;
    const script =
      'cat /etc/resolv.conf; ip -o addr show $NOMAD_ALLOC_INTERFACE_app | grep -c " $NOMAD_ALLOC_IP_app/"; echo end';
    const allocation = await runJob(
      agent.http,
      jobFile({ id: "bridged", type: "batch", driver: "exec", group, script }),
      "complete",
    );
    expect(await logOf(agent.http, allocation, "end")).toMatch(/^nameserver 127.0.0.53\n(.*\n)*1\nend/m);
  });
});

// Commands on a machine that has a network, with a job that listens on the address that it is given.
import { join } from "node:path";
import { ROOT, Terminal } from "./terminal.ts";

const JOB = `job "web" {
  update { min_healthy_time = "1s" }
  group "web" {
    network {
      port "http" {}
    }
    service {
      name     = "web"
      port     = "http"
      provider = "nomad"
      check {
        type     = "tcp"
        interval = "1s"
        timeout  = "1s"
      }
    }
    task "web" {
      driver = "raw_exec"
      config {
        command = "${process.execPath}"
        args    = ["-e", "net.createServer((it) => it.end()).listen(process.env.NOMAD_PORT_http, process.env.NOMAD_IP_http)"]
      }
    }
  }
}`;
/** The job has listened for its `min_healthy_time` when `run` returns. */
export const SERVE = "steppe job run web.nomad.hcl >/dev/null; steppe service info web";

/** What the commands print, followed by what test/support/loopback-only.sh saw beyond loopback. */
export async function onNetworkedMachine(...commands: readonly string[]): Promise<string> {
  const terminal = await Terminal.open();
  terminal.save("web.nomad.hcl", JOB);
  terminal.save("commands.sh", commands.join("\n"));
  const scripts = ["scripts/isolated.sh", "test/support/loopback-only.sh"].map((path) => join(ROOT, path));
  return await terminal.run(`${scripts.join(" ")} sh -e commands.sh`);
}

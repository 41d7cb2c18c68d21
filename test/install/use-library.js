// Runs in a user's project on Node 20, and is checked against the package's types. The examples cover the rest.
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { Cluster, ContainerCluster, runChaos } from "steppe/testing";

writeFileSync(
  "web.nomad.hcl",
  `job "web" {
    region = "eu"
    group "web" {
      network {
        port "http" {}
      }
      service {
        name     = "web"
        provider = "nomad"
        port     = "http"
      }
      task "web" {
        driver = "raw_exec"
        config {
          command = "/bin/sh"
          args    = ["-c", "echo ok >index.html; exec busybox httpd -f -p $NOMAD_PORT_http"]
        }
      }
    }
  }`,
);

const options = { regions: ["us", "eu"], servers: 1, acl: true };
const cluster = await (process.argv[2] === "containers" ? ContainerCluster : Cluster).start(options);
try {
  const leader = `${cluster.region("us").http}/v1/status/leader`;
  const reset = await cluster.apply("api-reset us -count 1");
  assert.ok(reset.id > 0);
  await assert.rejects(fetch(leader));
  assert.equal((await fetch(leader)).status, 200);

  await cluster.run("web.nomad.hcl");
  const [instance] = await cluster.service("web");
  assert.equal(await (await fetch(`${instance?.url}/`)).text(), "ok\n");

  const result = await runChaos(
    cluster,
    {
      jobs: ["web.nomad.hcl"],
      probes: ["service:web/"],
      steps: ["cut eu -at 0s -for 1s", "freeze eu -at 1s -for 1s", "crash eu -at 3s -for 3s"],
      expect: { maxOutageMs: 1000 },
    },
    { report: "report" },
  );
  assert.equal(result.verdict, "violated", result.error ?? "the outage went unnoticed");
  assert.ok(existsSync("report/index.html"));
  assert.ok((await cluster.ledger.assertIntact()).confirmed > 0);
} finally {
  await cluster.close();
}

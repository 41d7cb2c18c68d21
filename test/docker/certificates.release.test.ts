import { execFileSync } from "node:child_process";
import { chownSync, copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "./engine.ts";

const USER = 4321;

test("certificates that the container makes as root can be removed by the user who started it", async () => {
  const deploy = mkdtempSync(join(tmpdir(), "steppe-deploy-"));
  onTestFinished(() => rmSync(deploy, { recursive: true }));
  const [script, out] = [join(deploy, "certificates.sh"), join(deploy, "certificates")];
  copyFileSync(join(ROOT, "deploy/certificates.sh"), script);
  for (const path of [deploy, script]) chownSync(path, USER, USER);
  // Pretend that an earlier run has created all certificates but one.
  const roles = ["server", "client", "worker", "nats", "cli"];
  for (const name of ["us", "eu", "ap"].flatMap((region) => roles.map((role) => `${region}-${role}`)).slice(1)) {
    mkdirSync(join(out, name), { recursive: true, mode: 0o755 });
    writeFileSync(join(out, name, "cert.pem"), "");
  }

  const env = { ...process.env, HOST_FOLDER: "./certificates", STEPPE: (await steppeCommand()).join(" ") };
  execFileSync("sh", [script, out], { env });
  expect(statSync(join(out, "us-server/key.pem"))).toMatchObject({ uid: 1000, mode: 0o100600 });
  execFileSync("rm", ["-rf", out], { uid: USER, gid: USER });
  expect(existsSync(out)).toBe(false);
});

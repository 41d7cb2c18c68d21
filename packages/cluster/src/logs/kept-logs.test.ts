import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { KeptLogs } from "./kept-logs.ts";

test("the kept logs of processes and services have no secrets", async () => {
  const parent = mkdtempSync(join(tmpdir(), "steppe-kept-"));
  vi.stubEnv("DEPLOY_TOKEN", "from-ci");
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(parent, { recursive: true });
  });
  const [logs, logFile, text] = [new KeptLogs(parent), join(parent, "log"), "hunter2 from-ci PGPASSWORD=other up"];
  writeFileSync(logFile, text);

  logs.hide(["hunter2"]);
  logs.save([{ id: "us/server-1", logFile }]);
  await logs.keep("services", (it) => writeFile(join(it, "db.log"), text));

  for (const file of ["us-server-1.log", "services/db.log"])
    expect(readFileSync(join(`${logs.folder}`, file), "utf8")).toBe("[redacted] [redacted] PGPASSWORD=[redacted] up");
});

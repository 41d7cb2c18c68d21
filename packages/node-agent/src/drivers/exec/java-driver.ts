// Runs a program on the host's JVM, with the isolation of the `exec` driver.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { readIfThere } from "../../read-if-there.ts";
import { DriverError, type DriverFingerprint, type TaskContext, type TaskHandle } from "../driver.ts";
import { readOptions } from "../read-options.ts";
import { ExecDriver, ISOLATED_TASK } from "./exec-driver.ts";

const TASK_OPTIONS = {
  ...ISOLATED_TASK,
  class: "string",
  class_path: "string",
  jar_path: "string",
  jvm_options: "strings",
} as const;

export class JavaDriver extends ExecDriver {
  override readonly name = "java";

  override async start(context: TaskContext): Promise<TaskHandle> {
    const options = readOptions(context.config, TASK_OPTIONS, "config");
    const { jar_path: jar, class_path: path, class: main, jvm_options: jvmOptions = [], args = [] } = options;
    if (jar === undefined && main === undefined) throw new DriverError("jar_path or class must be specified", false);
    const line = [
      ...jvmOptions,
      ...(path === undefined ? [] : ["-cp", path]),
      ...(jar === undefined ? [] : ["-jar", jar]),
      ...(main === undefined ? [] : [main]),
      ...args,
    ];
    // With `-jar` Java ignores `-cp`, but programs still read the variable.
    const env = path === undefined ? context.env : { ...context.env, CLASSPATH: path };
    return this.startIsolated({ ...context, env }, ["java", ...line], options);
  }

  override watch(report: (fingerprint: DriverFingerprint) => void): void {
    super.watch((fingerprint) => {
      if (!fingerprint.detected) return report(fingerprint);
      versionOf().then(
        (attributes) => report({ ...fingerprint, attributes }),
        () => report({ detected: false, healthy: false, description: "java is not installed", attributes: {} }),
      );
    });
  }
}

/** Prefers the `release` file of Java 9 and later, because `java -version` takes longer than the agent's startup. */
async function versionOf(): Promise<Record<string, string>> {
  const program = await firstExisting((process.env.PATH ?? "").split(delimiter).map((dir) => join(dir, "java")));
  const release = readIfThere(join(dirname(dirname(program)), "release"));
  if (release === undefined) return queryVersion(program);
  const value = (name: string) => new RegExp(`^${name}="(.*)"$`, "m").exec(release)?.[1] ?? "";
  return { version: value("JAVA_VERSION"), runtime: value("JAVA_RUNTIME_VERSION") };
}

/** The real path of the first of `paths` that exists. Throws if none does. */
async function firstExisting(paths: readonly string[]): Promise<string> {
  for (const path of paths) if (existsSync(path)) return realpath(path);
  throw new Error("not found");
}

/** `java -version` prints three lines: the versions of Java, of the runtime and of the VM. */
async function queryVersion(program: string): Promise<Record<string, string>> {
  const { stderr } = await promisify(execFile)(program, ["-version"], { timeout: 30_000 });
  const [first = "", runtime = "", vm = ""] = stderr.split("\n").filter((line) => !line.startsWith("Picked up"));
  return { version: /"([^"]+)"/.exec(first)?.[1] ?? "", runtime: runtime.trim(), vm: vm.trim() };
}

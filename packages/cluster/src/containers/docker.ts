// The engine is reached only through its CLI, which knows the user's contexts and credentials.
import { execFile } from "node:child_process";

/** Runs `docker` and resolves with its trimmed output. Rejects with the engine's message. */
export function docker(...args: readonly string[]): Promise<string> {
  return dockerWith({}, ...args);
}

/** With more variables for the CLI: `--env NAME` passes one to a container without showing it in the process list. */
export function dockerWith(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<string> {
  const options = { env: { ...process.env, ...variables }, maxBuffer: 64 * 1024 * 1024 };
  return new Promise((resolve, reject) => {
    execFile("docker", args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout.trim());
      else if (error.code === "ENOENT") reject(new Error("docker is not on PATH: https://docs.docker.com/get-docker"));
      else reject(new Error(`docker ${args[0]}: ${stderr.trim() || `ended with ${error.signal ?? error.code}`}`));
    });
  });
}

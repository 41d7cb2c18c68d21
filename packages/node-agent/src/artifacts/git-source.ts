import { spawn } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkSpawn } from "@steppe/runtime/spawn";
import type { GitSource } from "./source.ts";

/** How many characters of git's stdout and stderr are kept. */
const OUTPUT_CHARS_MAX = 500;

/** Clones into the empty `folder`. `scratch` holds the SSH key during the clone. */
export async function clone(source: GitSource, folder: string, scratch: string): Promise<void> {
  const { url, ref, depth, sshKey } = source;
  const key = join(scratch, "key");
  if (sshKey !== "") writeFileSync(key, Buffer.from(sshKey, "base64"), { mode: 0o600 });
  const ssh = sshKey === "" ? "ssh" : `ssh -i '${key}' -o IdentitiesOnly=yes`;
  const env = {
    ...process.env,
    GIT_TERMINAL_PROMPT: "0",
    // No user is present to confirm an unknown host key.
    GIT_SSH_COMMAND: `${ssh} -o BatchMode=yes -o StrictHostKeyChecking=accept-new`,
    // Forbids the transports that read local files or run commands, for submodules and redirects too.
    GIT_ALLOW_PROTOCOL: "http:https:ssh:git",
  };
  const git = (...args: readonly string[]) => run(["-C", folder, ...args], env);
  try {
    await git("init", "--quiet");
    await git("remote", "add", "origin", url);
    const shallow = depth > 0 ? [`--depth=${depth}`] : [];
    if (depth > 0 || ref === "") {
      await git("fetch", "--quiet", ...shallow, "origin", ref || "HEAD");
      await git("checkout", "--quiet", "FETCH_HEAD");
    } else {
      await git("fetch", "--quiet", "--tags", "origin", "+refs/heads/*:refs/remotes/origin/*");
      await git("checkout", "--quiet", "--detach", await commitOf(ref, git));
    }
    await git("submodule", "--quiet", "update", "--init", "--recursive", ...shallow);
  } finally {
    rmSync(key, { force: true });
  }
}

/** Resolves `ref` to a commit ID, trying it as a remote branch, a tag and a commit, in that order. */
async function commitOf(ref: string, git: (...args: readonly string[]) => Promise<string>): Promise<string> {
  for (const name of [`refs/remotes/origin/${ref}`, `refs/tags/${ref}`, ref]) {
    const found = await git("rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`).catch(() => "");
    if (found !== "") return found.trim();
  }
  throw new Error(`the repository has no ref ${JSON.stringify(ref)}`);
}

/** Runs git and resolves with the start of its stdout. */
function run(args: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = checkSpawn(spawn("git", args, { env, stdio: ["ignore", "pipe", "pipe"] }));
    const printed = { out: "", error: "" };
    child.stdout.on("data", (data: Buffer) => {
      printed.out = (printed.out + data).slice(0, OUTPUT_CHARS_MAX);
    });
    child.stderr.on("data", (data: Buffer) => {
      printed.error = (printed.error + data).slice(-OUTPUT_CHARS_MAX);
    });
    child.once("error", (error: NodeJS.ErrnoException) =>
      reject(error.code === "ENOENT" ? new Error("git is not installed on this node") : error),
    );
    child.once("close", (code) => {
      if (code === 0) resolve(printed.out);
      else reject(new Error(`git ${args[2]} failed: ${printed.error.trim()}`));
    });
  });
}

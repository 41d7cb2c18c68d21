// The shell is this machine's. test/docker runs it in a container.
import { spawn } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { ContainerShell } from "./container-shell.ts";

test("a shell keeps the output, the exit code and the variables of its commands apart", async () => {
  const program = spawn("/bin/sh", { detached: true });
  onTestFinished(() => void program.stdin.end());
  const shell = new ContainerShell(program);
  const { signal } = new AbortController();
  const awkward = `'"$(x) \\n%s\n)é`;

  expect(await shell.run('printf %s "$A"; echo warning >&2; cat', { A: awkward }, signal)).toBe(awkward);
  await expect(shell.run("echo no; echo stock >&2; exit 7", {}, signal)).rejects.toThrow("exit code 7: no stock");
  await expect(shell.run("if 'unbalanced", {}, signal)).rejects.toMatchObject({ code: 2 });
  expect(await shell.run('echo "[$A]"; { : | cat; echo late; } &', {}, signal)).toBe("[]\nlate");
  expect((await shell.run("seq 200000", {}, signal)).split("\n")).toHaveLength(200_000);
});

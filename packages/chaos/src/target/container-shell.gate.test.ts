// These tests use the host's shell. test/docker runs the shell in a container.
import { spawn } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { ContainerShell } from "./container-shell.ts";
import { Excerpt } from "./output.ts";

const { signal } = new AbortController();

function openShell(env = process.env): ContainerShell {
  const program = spawn("/bin/sh", { detached: true, env });
  onTestFinished(() => void program.stdin.on("error", () => undefined).end());
  return new ContainerShell(program);
}

test("a shell keeps the output, the exit code and the variables of its commands apart", async () => {
  const shell = openShell();
  const awkward = `'"$(x) \\n%s\n)é`;

  expect(await shell.run('printf %s "$A"; echo warning >&2; cat', { A: awkward }, signal)).toBe(awkward);
  await expect(shell.run("echo no; echo stock >&2; exit 7", {}, signal)).rejects.toThrow("exit code 7: no stock");
  await expect(shell.run("if 'unbalanced", {}, signal)).rejects.toMatchObject({ code: 2 });
  expect(await shell.run('echo "[$A]"; { : | cat; echo late; } &', {}, signal)).toBe("[]\nlate\n");
  expect((await shell.run("seq 200000", {}, signal)).split("\n")).toHaveLength(200_001);
});

test("a shell returns every byte of standard output, and standard error separately", async () => {
  const stderr = new Excerpt();
  const command = String.raw`printf '\377\376v\0001\000'; echo early >&2; { : | cat; echo 2nd >&2; } &`;

  expect(await openShell().run(command, {}, signal, stderr)).toBe("\\xff\\xfev\x001\x00");
  expect(stderr.text).toMatch(/^early\n2nd/);
});

test("a shell needs no other program", async () => {
  expect(await openShell({ PATH: "/nonexistent" }).run("echo a; printf ' b'", {}, signal)).toBe("a\n b");
});

test("a shell ends when a command prints too much", async () => {
  const shell = openShell();

  await expect(shell.run("yes", {}, signal)).rejects.toThrow(/^it printed more than \d+ MB$/);
  expect(shell.isOpen).toBe(false);
});

test("a shell that is slow to start outlives a command's timeout, and never runs that command", async () => {
  const program = spawn("/bin/sh", ["-c", "read go <&3; exec /bin/sh"], {
    detached: true,
    stdio: Array(4).fill("pipe"),
  });
  onTestFinished(() => void program.kill("SIGKILL"));
  const shell = new ContainerShell(program);

  await expect(shell.run("echo first", {}, AbortSignal.timeout(1))).rejects.toThrow("timeout");
  program.stdio[3]?.destroy();

  expect(await shell.run("echo second", {}, signal)).toBe("second\n");
});

// The CLI's everyday commands.
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { runSteppe, startSteppe } from "../support/steppe.ts";
import type { Setup } from "./setups.ts";

/** A job whose task prints `one`, and `two` at SIGUSR1. */
export const jobFile = (id: string): string => `job "${id}" {
  update {
    min_healthy_time = "100ms"
    health_check = "task_states"
  }
  group "group" {
    task "task" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args = ["-c", "trap 'echo two' USR1; echo one; while :; do sleep 0.2; done"]
      }
      resources {
        cpu = 20
        memory = 20
      }
    }
  }
}`;

/** Resolves with the output of a command that must succeed. */
export async function steppe({ env }: Setup, args: readonly string[], stdin = ""): Promise<string> {
  const { code, output } = await runSteppe(args, env, stdin);
  expect(code, `steppe ${args.join(" ")}: ${output}`).toBe(0);
  return output;
}

export function cliCases(setup: Setup): void {
  test("the CLI's everyday commands work", async () => {
    const run = (line: string, stdin?: string) => steppe(setup, line.split(" "), stdin);
    await run("job run -", jobFile("cli"));
    const id = (await setup.client.jobs.allocations("cli"))[0]?.ID ?? "";
    const followed = await startSteppe(["alloc", "logs", "-f", id], setup.env);
    await followed.line(({ msg }) => msg === "one");
    await setup.client.allocations.signal(id, { Signal: "SIGUSR1" });
    await followed.line(({ msg }) => msg === "two");
    await followed.kill();

    const shown = {
      "job status cli": id.slice(0, 8),
      "job plan -": "cli",
      "job logs cli": "two",
      [`alloc exec ${id} /bin/echo hello`]: "hello",
      [`alloc fs ${id} alloc/logs/task.stdout.0`]: "one\ntwo\n",
      "node status": "ready",
      "var put cli/settings color=blue": "",
    };
    const outputs = await Promise.all(Object.keys(shown).map((it) => run(it, it.endsWith("-") ? jobFile("cli") : "")));
    expect(outputs).toEqual(Object.values(shown).map((it) => expect.stringContaining(it)));
    expect(await run("var get -item color cli/settings")).toContain("blue");
    await run("job stop cli");
    await until("it has stopped", async () => (await setup.client.allocations.get(id)).ClientStatus === "complete");
  });
}

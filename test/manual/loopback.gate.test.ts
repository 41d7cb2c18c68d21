// What a newcomer starts stays on loopback, also on a machine that has a network.
import { expect, test } from "vitest";
import { onNetworkedMachine, SERVE } from "./networked-machine.ts";

test("agent -dev and a local cluster listen and send on loopback only", async () => {
  const output = await onNetworkedMachine(
    "steppe agent -dev >agent.log 2>&1 &",
    "until steppe node status 2>&1 | grep -q ready; do sleep 0.1; done",
    SERVE,
    "kill $!; wait",
    "steppe cluster up -regions us -servers 1",
    SERVE,
    "steppe cluster down",
  );
  expect(output).not.toMatch(/loopback-only|\[exit/);
  expect(output).toContain("Tasks get the address 127.0.0.1.");
  expect(output.match(/^web +127\.0\.0\.1:\d+/gm), output).toHaveLength(2);
});

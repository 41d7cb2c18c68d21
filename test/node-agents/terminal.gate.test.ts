import { expect, onTestFinished, test } from "vitest";
import { startSteppe } from "../support/steppe.ts";

test("the bundled agent starts on a terminal, and logs text instead of JSON", async () => {
  const onTerminal = { NODE_OPTIONS: "--import=data:text/javascript,process.stdout.isTTY=true", NO_COLOR: "1" };
  const agent = await startSteppe(["agent", "-dev", "-http-port", "0", "-rpc-port", "0"], onTerminal);
  onTestFinished(() => agent.stop());
  const { msg } = await agent.line((line) => line.msg.includes("agent started"));
  expect(msg).toMatch(/^\[[\d:.]+\] INFO: agent started$/);
});

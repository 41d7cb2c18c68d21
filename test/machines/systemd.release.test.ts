// `steppe init` and `steppe join` on machines that were booted with real systemd.
import { eventually } from "@steppe/runtime/internal";
import { afterAll, expect, test } from "vitest";
import { type TestMachine, TestMachines, tokenIn } from "./test-machines.ts";

const UNIT = "/etc/systemd/system/steppe.service";

const machines = await TestMachines.open();
afterAll(() => machines.close());

async function bootWithSystemd(name: string): Promise<TestMachine> {
  const machine = await machines.add(name, { systemd: true });
  await eventually(() => machine.run("systemctl is-active multi-user.target"));
  return machine;
}

const show = async (machine: TestMachine, property: string) =>
  (await machine.run(`systemctl show steppe --value --property ${property}`)).trim();

test("the service survives a repeat and a reboot, and keeps the operator's changes", async () => {
  const server = await bootWithSystemd("server");
  expect(await server.run("steppe init -region us")).toMatch(/The agent is healthy.*It runs as steppe.service/s);
  const pid = await show(server, "MainPID");
  await server.run("steppe init");
  expect(await show(server, "MainPID")).toBe(pid);
  expect(await server.attempt("steppe init -region eu -config /etc/other -data-dir /var/lib/other")).toEqual({
    code: 1,
    output: expect.stringContaining(`${UNIT} does not run the agent of /etc/other`),
  });

  await server.powerOff();
  await server.boot();
  await eventually(() => server.run("curl -fsk https://localhost:4646/v1/agent/health"));

  await server.run(`echo '# mine' >>${UNIT}`);
  expect(await server.run("steppe init -client")).toMatch(/Keeping your own.*Stopping.*The agent is healthy/s);
  expect(await server.run(`tail -n 1 ${UNIT}`)).toBe("# mine\n");
  const journal = await server.run("journalctl -u steppe");
  expect(journal).toContain("agent started");
  expect(journal).not.toMatch(/steppe-(server|node|operator)-/);
  await server.powerOff();
});

test("a failed start shows the journal, and paths may have any character", async () => {
  const server = await bootWithSystemd("taken");
  const init = `steppe init -region us -config '/etc/100% $odd "name"'`;
  await server.run(`node -e 'net.createServer((it) => it.destroy()).listen(4646)' >/dev/null 2>&1 & echo $! >other`);
  await eventually(() => server.run("ss -Hltn | grep :4646"));
  expect(await server.attempt(init)).toEqual({
    code: 1,
    output: expect.stringMatching(/the agent has stopped.*EADDRINUSE/s),
  });
  expect(await server.run(`kill $(cat other); ${init}`)).toContain("The agent is healthy");
  await server.powerOff();
});

test("systemd restarts a node that crashed, but not one that was removed", async () => {
  const [server, node] = [await machines.add("first"), await bootWithSystemd("node")];
  const printed = await server.run("steppe init -region us");
  await node.run(`steppe join ${tokenIn(printed, "node")}`);
  await node.run(`kill -KILL ${await show(node, "MainPID")}`);
  await eventually(async () => expect(await show(node, "NRestarts")).toBe("1"));

  await server.run(`steppe login ${tokenIn(printed, "operator")} && steppe machine remove node.us`);
  await eventually(async () => expect(await show(node, "ActiveState")).toBe("failed"));
  expect([await show(node, "ExecMainStatus"), await show(node, "NRestarts")]).toEqual(["78", "1"]);
});

// docs/operating/real-machines.md, played on six test machines, and what the page promises of the result.
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { type TestMachine, TestMachines, tokenIn } from "../machines/test-machines.ts";
import { NOMAD, needNomad } from "../nomad-parity/systems.ts";
import { play, readPage, stepsOf } from "./page.ts";

const PAGE = readPage("docs/operating/real-machines.md");

test("the page has at most 900 words, with its code", () => {
  expect(PAGE.trim().split(/\s+/).length).toBeLessThanOrEqual(900);
});

test("the page leads from five empty machines to a job in two regions", async () => {
  needNomad();
  const machines = await TestMachines.open();
  onTestFinished(() => machines.close());
  const named = new Map<string, TestMachine>();
  for (const name of ["us1", "us2", "us3", "us4", "eu1", "laptop"]) named.set(name, await machines.add(name));
  const on = (name: string) => named.get(name) as TestMachine;
  const laptop = on("laptop");
  const shell = await playPage(on, () => machines.logs());

  // Nomad's CLI deploys a new version, which takes a secret from each region's keyring.
  for (const region of ["us", "eu"])
    await shell(`nomad var put -region ${region} nomad/jobs/hello word=${region}-secret`);
  const template = `template {
    data        = "{{ with nomadVar \\"nomad/jobs/hello\\" }}WORD={{ .word }}{{ end }}"
    destination = "secrets/word"
    env         = true
  }
  config {`;
  laptop.write(
    "~/next.nomad.hcl",
    laptop.read("~/hello.nomad.hcl").replace("config {", template).replace("NOMAD_REGION", "WORD"),
  );
  await shell("nomad job run -detach next.nomad.hcl");
  for (const region of ["us", "eu"]) {
    const get = async (path: string) => JSON.parse(await shell(curl(`${path}?region=${region}`)));
    await eventually(async () =>
      expect(await get("/v1/job/hello/deployment")).toMatchObject({ JobVersion: 1, Status: "successful" }),
    );
    const { ID } = (await get("/v1/job/hello/allocations")).find(
      ({ JobVersion }: { JobVersion: number }) => JobVersion === 1,
    );
    expect(await shell(`nomad alloc logs -region ${region} ${ID}`)).toBe(`hello from ${region}-secret\n`);
  }

  // A task that the test kills would leave its control group on the host.
  await shell("nomad job stop -global -detach hello");

  const status = (name: string, token: string) =>
    shell(
      `curl -s -o /dev/null -w '%{http_code}' -H 'X-Nomad-Token: ${token}' https://${on(name).address}:4646/v1/jobs`,
    );
  for (const name of ["us1", "us2", "us3", "eu1"]) expect(await status(name, "")).toBe("403");
  const { SecretID } = JSON.parse(await shell("nomad acl token create -global -type management -json"));
  await eventually(async () => expect(await status("eu1", SecretID)).toBe("200"));
  // So eu has its own copy of the token, and does not ask us.
  on("eu1").cut(on("us1"), on("us2"), on("us3"));
  expect(await status("eu1", SecretID)).toBe("200");

  await on("us1").powerOff();
  await eventually(() => laptop.run("steppe var put while/off word=kept"));
  await on("us1").boot();
  await on("us1").startAgent();
  const read = `NOMAD_ADDR=https://${on("us1").address}:4646; ${curl("/v1/var/while/off?stale")}`;
  await eventually(async () => expect(await shell(read)).toContain('"kept"'));

  await laptop.run("steppe machine remove us4");
  await eventually(() => expect(on("us4").log()).toContain("machine us4.us was removed"));
  await eventually(async () => expect(await laptop.run("steppe node status")).not.toContain("us4"));
});

function curl(path: string): string {
  return `curl -sS -H "X-Nomad-Token: $NOMAD_TOKEN" "$NOMAD_ADDR${path}"`;
}

/** Runs each command on the machine that its prompt names. Resolves with the laptop's shell. */
async function playPage(
  on: (name: string) => TestMachine,
  logs: () => string,
): Promise<(command: string) => Promise<string>> {
  const laptop = on("laptop");
  // Each command has a new shell, so this file carries the laptop's variables to the next.
  laptop.write("~/variables", "");
  const inShell = (command: string) =>
    `nomad() { command ${NOMAD} "$@"; }; . ./variables; trap 'export -p >variables' EXIT; ${command}`;
  let printedByInit = "";
  const run = async (line: string) => {
    const [, name = "", typed = ""] = /^(\w+): (.*)/s.exec(line) ?? [];
    const command = typed.replace(/steppe-(server|node|operator)-…/, (_, role) => tokenIn(printedByInit, role));
    // Unlike a reader, the test may be faster than the replication of its login to eu.
    if (command.includes("node status")) await eventually(() => laptop.run("steppe node status -region eu"));
    const output = await on(name).run(name === "laptop" ? inShell(command) : command);
    printedByInit ||= output;
    return output;
  };
  const save = (name: string, text: string) => laptop.write(`~/${name}`, text);
  // Nodes are listed in the order of their random IDs.
  const mask = (output: string) => output.replace(/^(us .* ready)\n(eu .* ready)$/m, "$2\n$1");
  await play(stepsOf(PAGE.replace(/^(\w+)\$ /gm, "$$ $1: ")), { run, save, logs }, { mask });
  return (command) => laptop.run(inShell(command));
}

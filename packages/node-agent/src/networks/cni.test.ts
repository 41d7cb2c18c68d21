// biome-ignore-all lint/suspicious/noTemplateCurlyInString: shell expansions, not JavaScript's
// The plugins are small shell scripts that record their calls.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { attach, type CniAttachment, type CniNetwork, detach, readCniNetworks } from "./cni.ts";

const PLUGIN = `#!/bin/sh
input=$(cat)
echo "{\\"plugin\\":\\"$(basename "$0")\\",\\"command\\":\\"$CNI_COMMAND\\",\\"args\\":\\"$CNI_ARGS\\",\\"input\\":$input}" >>"$(dirname "$0")/../told"
[ "$(basename "$0")" != refuses ] || { echo '{"code":7,"msg":"no more addresses","details":"of 2"}'; exit 1; }
[ "$CNI_COMMAND" = DEL ] || echo "{\\"by\\":\\"$(basename "$0")\\",\\"ips\\":[{\\"address\\":\\"10.0.0.2/24\\"}]}"
`;
let dir: string;
let path: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-cni-"));
  path = `${dir}/none:${dir}/bin`;
  for (const folder of ["bin", "config"]) mkdirSync(join(dir, folder));
  for (const name of ["first", "second", "refuses"]) writeFileSync(join(dir, "bin", name), PLUGIN, { mode: 0o755 });
});
afterEach(() => rmSync(dir, { recursive: true }));

const attachmentOf = (network: CniNetwork): CniAttachment => ({
  network,
  containerId: "c",
  namespace: dir,
  interface: "eth0",
  args: { A: "1", B: "2" },
  runtimeConfig: { portMappings: [{ hostPort: 80 }] },
});
const recordedCalls = () =>
  readFileSync(join(dir, "told"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));

test("CNI: each plugin gets the previous result, and the runtime config for its capabilities", async () => {
  const plugins = [{ type: "first" }, { type: "second", capabilities: { portMappings: true } }];
  const attachment = attachmentOf({ cniVersion: "1.0.0", name: "net", plugins });
  const result = await attach(attachment, path);
  expect(result).toMatchObject({ by: "second", ips: [{ address: "10.0.0.2/24" }] });
  await detach({ ...attachment, result }, path);
  const head = { cniVersion: "1.0.0", name: "net" };
  const capable = { capabilities: { portMappings: true }, runtimeConfig: { portMappings: [{ hostPort: 80 }] } };
  expect(recordedCalls()).toEqual([
    { plugin: "first", command: "ADD", args: "A=1;B=2", input: { ...head, type: "first" } },
    {
      plugin: "second",
      command: "ADD",
      args: "A=1;B=2",
      input: { ...head, ...capable, type: "second", prevResult: { by: "first", ips: [{ address: "10.0.0.2/24" }] } },
    },
    { plugin: "second", command: "DEL", args: "A=1;B=2", input: expect.objectContaining({ prevResult: result }) },
    { plugin: "first", command: "DEL", args: "A=1;B=2", input: expect.objectContaining({ prevResult: result }) },
  ]);
});

test("CNI: a plugin's error is reported with the plugin's message", async () => {
  const network = { cniVersion: "1.0.0", name: "net", plugins: [{ type: "refuses" }] };
  await expect(attach(attachmentOf(network), path)).rejects.toThrow("CNI plugin refuses: no more addresses: of 2");
  const missing = { ...network, plugins: [{ type: "none" }] };
  await expect(attach(attachmentOf(missing), path)).rejects.toThrow('CNI plugin "none" not found');
});

test("CNI: networks are read from .conf and .conflist files", () => {
  const write = (file: string, content: object) =>
    writeFileSync(join(dir, "config", file), JSON.stringify({ cniVersion: "1.0.0", ...content }));
  write("1.conf", { name: "a", type: "first" });
  write("2.conflist", { name: "b", plugins: [{ type: "first" }, { type: "second" }] });
  write("3.conf", { name: "a", type: "second" });
  write("4.txt", { name: "c", type: "first" });
  const found = readCniNetworks(join(dir, "config"));
  expect([...found].map(([name, { plugins }]) => [name, plugins.map(({ type }) => type)])).toEqual([
    ["a", ["first"]],
    ["b", ["first", "second"]],
  ]);
  expect(readCniNetworks(join(dir, "none")).size).toBe(0);
});

import { describe, expect, test } from "vitest";
import { compileSettings, parseSettings } from "./load.ts";

const machine = { hostname: "host-1", interfaces: [{ address: "10.1.2.3", family: "IPv4", internal: false }] } as const;

const SERVER = 'data_dir = "/d"\nserver { enabled = true }\n';
const NODE = 'data_dir = "/d"\nclient { enabled = true, servers = ["10.0.0.1"] }\n';
const WORKER = 'worker { enabled = true }\nnats { servers = ["10.0.0.1"] }\n';
const ACL = "acl { enabled = true }\n";
const tls = (option: string) => `tls { ${option} = true, ca_file = "/a", cert_file = "/b", key_file = "/c" }\n`;
const BOTH_WAYS = /acl\.enabled and tls\.rpc, or set insecure = true/;

function compile(text: string, overrides = {}) {
  return compileSettings([parseSettings(text, "a.hcl")], overrides, machine).config;
}

describe("listeners", () => {
  test.each([SERVER, NODE, SERVER + ACL, SERVER + tls("rpc"), SERVER + ACL + tls("http")])(
    "%j listens and advertises on loopback",
    (text) => {
      const { addresses, advertise } = compile(text);
      expect([addresses.http, addresses.rpc, advertise.rpc.host]).toEqual(Array(3).fill("127.0.0.1"));
    },
  );

  test("so does the NATS node of a server", () => {
    expect(compile(`${SERVER}server { bootstrap_expect = 3 }`).managedNats?.listen.host).toBe("127.0.0.1");
  });

  test.each([ACL + tls("rpc"), "insecure = true"])("with %j, only -dev stays on loopback", (text) => {
    expect(compile(SERVER + text).addresses).toEqual({ http: "0.0.0.0", rpc: "0.0.0.0" });
    expect(compile(text, { dev: true }).addresses).toEqual({ http: "127.0.0.1", rpc: "127.0.0.1" });
  });

  test.each([
    [`${SERVER}bind_addr = "0.0.0.0"`, "a.hcl:3:13: bind_addr 0.0.0.0"],
    [`${SERVER}bind_addr = "::"\n${ACL}`, "bind_addr ::"],
    [`${SERVER}bind_addr = "10.1.2.3"\n${tls("rpc")}`, "bind_addr 10.1.2.3"],
    [`${SERVER}bind_addr = "10.1.2.3"\n${ACL}${tls("http")}`, "bind_addr 10.1.2.3"],
    [`${SERVER}bind_addr = "127.example.com"`, "bind_addr 127.example.com"],
    [`${SERVER}addresses { http = "127.0.0.1 10.1.2.3" }`, "addresses.http 10.1.2.3"],
    [`${SERVER}addresses { rpc = "10.1.2.3" }`, "addresses.rpc 10.1.2.3"],
    [`${SERVER}addresses { serf = "10.1.2.3" }\nserver { bootstrap_expect = 3 }`, "addresses.serf 10.1.2.3"],
    [`${NODE}bind_addr = "0.0.0.0"`, "bind_addr 0.0.0.0"],
    [`${WORKER}bind_addr = "0.0.0.0"\nworker { http_port = 1 }`, "bind_addr 0.0.0.0"],
    [`${SERVER}server { retry_join = ["10.0.0.2"] }`, "server.join names 10.0.0.2"],
    [`${SERVER}advertise { rpc = "10.1.2.3" }`, "advertise.rpc names 10.1.2.3"],
    [`${SERVER}nats { servers = ["nats://me:hunter2@nats-1:4222/"] }`, "nats.servers names nats-1,"],
  ])("%j is refused with both ways out", (text, message) => {
    expect(() => compile(text)).toThrow(message);
    expect(() => compile(text)).toThrow(BOTH_WAYS);
    expect(compile(text, { insecure: true }).insecure).toBe(true);
  });

  test("-dev is refused on another address too", () => {
    expect(() => compile("", { dev: true, bind: "0.0.0.0" })).toThrow("flag -bind: bind_addr 0.0.0.0");
  });

  test.each([
    `${WORKER}bind_addr = "0.0.0.0"`,
    `${NODE}addresses { rpc = "0.0.0.0" }`,
    `${SERVER}bind_addr = "127.0.0.1"\nnats { servers = ["nats-1"] }`,
  ])("%j opens no port to other machines, and starts", (text) => {
    expect(compile(text).insecure).toBe(false);
  });
});

describe("options", () => {
  test("every unknown option is an error with its line and the nearest option", () => {
    expect(() => compile(`${SERVER}acl { enable = true }\nserverr {}\ndisable_remote_exec = true\nzzz = 1`)).toThrow(
      [
        'a.hcl:3:7: unknown option acl.enable; did you mean "enabled"?',
        'a.hcl:4:1: unknown option serverr; did you mean "server"?',
        "a.hcl:5:1: unknown option disable_remote_exec; did you mean client.disable_remote_exec?",
        "a.hcl:6:1: unknown option zzz; remove it",
      ].join("\n"),
    );
  });

  test("an option that many other blocks have gets no list of them", () => {
    expect(() => compile(`${SERVER}consul { enabled = true }`)).toThrow("unknown option consul.enabled; remove it");
  });

  test.each([
    ['keyring "awskms" { kms_key_id = "k" }', 'keyring "awskms"'],
    ['client { chroot_env { "/bin" = "/bin" } }', "client.chroot_env"],
    ['client { template { function_denylist = ["plugin", "env"] } }', "client.template.function_denylist"],
    ["client { users { dynamic_user_min = 80000 } }", "client.users"],
    ['client { artifact { git_timeout = "1m" } }', "client.artifact.git_timeout"],
    ["client { node_max_allocs = 5 }", "client.node_max_allocs"],
    ['tls { tls_cipher_suites = "TLS_AES_128_GCM_SHA256" }', "tls.tls_cipher_suites"],
    ['audit { enabled = "true" }', "audit.enabled"],
    ['sentinel { import "a" { path = "/a" } }', "sentinel"],
    ['server { data_dir = "/elsewhere" }', "server.data_dir"],
    ['vault { name = "second" }', "vault.name"],
    ['consul { task_identity { aud = ["consul.io"] } }', "consul.task_identity"],
    ["limits { rpc_max_conns_per_client = 10 }", "limits.rpc_max_conns_per_client"],
  ])("%s is refused", (text, option) => {
    expect(() => compile(SERVER + text)).toThrow(new RegExp(`^a.hcl:3:\\d+: ${option} is not supported: .*Remove it`));
  });

  test.each([
    'client { template { function_denylist = ["plugin", "writeToFile"] } }',
    'client { chroot_env {}, cgroup_parent = "", node_max_allocs = "0" }',
    'audit { enabled = "false" }',
    'limits { rpc_handshake_timeout = "0s" }',
  ])("%s asks for what Steppe does anyway, and is accepted", (text) => {
    expect(compile(SERVER + text)).toEqual(compile(SERVER));
  });

  test.each([
    ['plugin "docker" { config { volume { enabled = true } } }', 'plugin.docker .* did you mean "volumes"'],
    ['plugin "nomad-device-nvidia" {}', "plugin.nomad-device-nvidia .* remove the block"],
    ['client { options { "docker.priviledged.enabled" = true } }', 'client.options.* "docker.privileged.enabled"'],
    ['client { options { user.denylist = "" } }', "client.options.user.denylist is not supported"],
  ])("the error for %s names its line and what to change", (text, message) => {
    expect(() => compile(SERVER + text)).toThrow(new RegExp(`^a.hcl:3:\\d+: ${message}`));
  });

  test("the limits of artifacts take effect, and 0 lifts one", () => {
    const limits = 'http_max_size = "1KiB", decompression_size_limit = "2MB", decompression_file_count_limit = 0';
    expect(compile(`${NODE}client { artifact { ${limits} } }`).client.forTasks.artifacts?.limits).toEqual({
      downloadBytesMax: 1024,
      unpackedBytesMax: 2_000_000,
      filesMax: Number.MAX_SAFE_INTEGER,
    });
  });

  test.each([
    'acl { replication_tokn = "hunter2" }',
    'acl { replication_token = "hunter2" ',
    'acl { replication_token = "hunter2", enabled = 7 }',
    'server { encrypt = "hunter2", bootstrap_expect = 3 }',
    'keyring "aead" { key = "hunter2" }',
    'nats { servers = ["http://me:hunter2@n"] }',
    'consul { address = "unix://me:hunter2@c" }',
  ])("the error for %s does not quote the secret", (text) => {
    expect(() => compile(SERVER + text)).toThrow(/^a\.hcl:3:(?!.*hunter2)/s);
  });
});

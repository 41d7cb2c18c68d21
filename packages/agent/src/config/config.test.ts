import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SteppeError } from "@steppe/model";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { compileSettings, devConfig, loadConfig, parseSettings } from "./load.ts";
import { UNSET_BY_ZERO } from "./options.ts";
import type { ConfigOverrides } from "./overrides.ts";

const machine = {
  hostname: "host-1",
  interfaces: [
    { address: "127.0.0.1", family: "IPv4", internal: true },
    { address: "fe80::1", family: "IPv6", internal: false },
    { address: "203.0.113.9", family: "IPv4", internal: false },
    { address: "10.1.2.3", family: "IPv4", internal: false },
  ],
} as const;

const MINIMAL = 'data_dir = "/d"\nserver { enabled = true }\n';
/** A server that other machines may reach. */
const OPEN = `${MINIMAL}insecure = true\n`;

/** Compiles the HCL texts as the files a.hcl, b.hcl and so on. */
function compile(texts: string | string[], overrides: ConfigOverrides = {}) {
  const settings = [texts].flat().map((text, i) => parseSettings(text, `${"abc"[i]}.hcl`));
  return compileSettings(settings, overrides, machine);
}

function errorOf(text: string, overrides: ConfigOverrides = {}): string {
  try {
    compile(text, overrides);
  } catch (error) {
    if (error instanceof SteppeError && error.code === "invalid") return error.message.split("\n")[0] ?? "";
    throw error;
  }
  return "no error";
}

const FULL_HCL = `
# a server and client of region eu
name       = "eu-1"
region     = "eu"
datacenter = "fra1"
data_dir   = "/opt/nomad/data"
bind_addr  = "0.0.0.0"
insecure   = true
log_level  = "WARN"
log_json   = true
ports {
  http = 5646
  rpc  = "5647"
  serf = 5648
}
addresses { http = "127.0.0.1" }
advertise {
  http = "10.0.0.1"
  rpc  = "[2001:db8::1]:7000"
}
server {
  enabled          = true
  bootstrap_expect = 3
  heartbeat_grace  = "1m30s"
  lease_ttl        = 2000000000
  num_schedulers   = 0
  enabled_schedulers = ["service", "batch"]
  retry_join       = ["10.0.0.9"]
  server_join {
    retry_join     = ["us-1.example:4647", "[2001:db8::2]"]
    retry_interval = "15s"
  }
}
client {
  enabled    = true
  node_class = "big"
  meta {
    rack        = "r1"
    "team.name" = 7
    template    = "\${kept}"
  }
  options = { "driver.raw_exec.enable" = 1 }
  reserved {
    cpu            = 500
    memory         = 512
    reserved_ports = "22,8500-8502,22"
  }
  host_volume "certs" {
    path      = "/etc/ssl"
    read_only = true
  }
  host_volume "data" { path = "/data" }
  gc_interval = "5m"
}
nats {
  servers  = ["nats://n1:4222", "n2:4222"]
  replicas = 3
  user     = "steppe"
  password = "secret"
  tls { ca_file = "/etc/ca.pem" }
}
telemetry {
  statsd_address = "127.0.0.1:8125"
}
`;

const FULL_JSON = JSON.stringify({
  name: "eu-1",
  region: "eu",
  datacenter: "fra1",
  data_dir: "/opt/nomad/data",
  bind_addr: "0.0.0.0",
  insecure: true,
  log_level: "WARN",
  log_json: true,
  ports: { http: 5646, rpc: 5647, serf: 5648 },
  addresses: { http: "127.0.0.1" },
  advertise: [{ http: "10.0.0.1", rpc: "[2001:db8::1]:7000" }],
  server: {
    enabled: true,
    bootstrap_expect: 3,
    heartbeat_grace: "1m30s",
    lease_ttl: 2_000_000_000,
    num_schedulers: 0,
    enabled_schedulers: ["service", "batch"],
    retry_join: ["10.0.0.9"],
    server_join: { retry_join: ["us-1.example:4647", "[2001:db8::2]"], retry_interval: "15s" },
  },
  client: {
    enabled: true,
    node_class: "big",
    // biome-ignore lint/suspicious/noTemplateCurlyInString: agent files know no templates; it must come through as it is
    meta: { rack: "r1", "team.name": "7", template: "${kept}" },
    options: { "driver.raw_exec.enable": "1" },
    reserved: { cpu: 500, memory: 512, reserved_ports: "22,8500-8502,22" },
    host_volume: [{ certs: { path: "/etc/ssl", read_only: true } }, { data: { path: "/data" } }],
    gc_interval: "5m",
  },
  nats: {
    servers: ["nats://n1:4222", "n2:4222"],
    replicas: 3,
    user: "steppe",
    password: "secret",
    tls: { ca_file: "/etc/ca.pem" },
  },
  telemetry: { statsd_address: "127.0.0.1:8125" },
});

describe("agent configuration", () => {
  test("a full Nomad file is compiled with the right units, and defaults fill the rest", () => {
    const { config } = compile(FULL_HCL);

    expect(config).toMatchObject({
      dev: false,
      name: "eu-1",
      region: "eu",
      datacenter: "fra1",
      logLevel: "warn",
      logJson: true,
      ports: { http: 5646, rpc: 5647 },
      addresses: { http: "127.0.0.1", rpc: "0.0.0.0" },
      advertise: { http: { host: "10.0.0.1", port: 5646 }, rpc: { host: "2001:db8::1", port: 7000 } },
      server: {
        join: ["10.0.0.9:4647", "us-1.example:4647", "[2001:db8::2]:4647"],
        heartbeatGraceMs: 90_000,
        leaseTtlMs: 2_000,
        minHeartbeatTtlMs: 10_000,
        numSchedulers: 0,
        enabledSchedulers: ["service", "batch"],
        jobMaxPriority: 100,
      },
      client: {
        nodeClass: "big",
        nodePool: "default",
        // biome-ignore lint/suspicious/noTemplateCurlyInString: see above
        meta: { rack: "r1", "team.name": "7", template: "${kept}" },
        options: { "driver.raw_exec.enable": "1" },
        allocDir: "/opt/nomad/data/alloc",
        reserved: { cpu: 500, memoryMb: 512, diskMb: 0, ports: [22, 8500, 8501, 8502] },
        hostVolumes: { certs: { path: "/etc/ssl", readOnly: true }, data: { path: "/data", readOnly: false } },
        gc: { intervalMs: 300_000, maxAllocs: 50 },
      },
      nats: {
        servers: ["nats://n1:4222", "n2:4222"],
        replicas: 3,
        auth: { kind: "password", user: "steppe", password: "secret" },
        tls: { caFile: "/etc/ca.pem", certFile: undefined, keyFile: undefined },
      },
    });
  });

  test("the same file in JSON gives the same configuration and warnings", () => {
    const hcl = compile(FULL_HCL);
    const json = compileSettings([parseSettings(FULL_JSON, "a.json")], {}, machine);
    const withoutPlace = (warnings: readonly string[]) => warnings.map((warning) => warning.replace(/^\S+ /, ""));

    expect(json.config).toEqual(hcl.config);
    expect(withoutPlace(json.warnings)).toEqual(withoutPlace(hcl.warnings));
  });

  test("a later plugin block keeps the restrictions of an earlier one", () => {
    const plugin = (option: string) => `plugin "raw_exec" { config { ${option} } }`;
    const { config } = compile([MINIMAL + plugin('denied_host_uids = "0"'), plugin("enabled = true")]);
    expect(config.client.drivers.driverOptions.raw_exec).toEqual({ denied_host_uids: "0", enabled: true });
  });

  test("later files replace scalars and lists, merge maps, and extend join lists", () => {
    const { config } = compile([
      `${OPEN} region = "a"
       server { join = ["s1"], enabled_schedulers = ["service"] }
       client { meta { x = "1", y = "1" } }
       nats { servers = ["n1:4222"] }`,
      `region = "b"
       server { retry_join = ["s2"], join = ["s3"], enabled_schedulers = ["batch"] }
       client { meta = { y = "2" } }
       nats { servers = ["n2:4222"], replicas = 3 }`,
    ]);

    expect(config.region).toBe("b");
    expect(config.server.join).toEqual(["s1:4647", "s3:4647", "s2:4647"]);
    expect(config.server.enabledSchedulers).toEqual(["batch"]);
    expect(config.client.meta).toEqual({ x: "1", y: "2" });
    expect(config.nats).toMatchObject({ servers: ["n2:4222"], replicas: 3 });
  });

  test.each([
    ['servers = ["a"]', 1],
    ['servers = ["a", "b", "c"]', 3],
    ['servers = ["a", "b", "c"], replicas = 1', 1],
  ])("the log is replicated by default on an outside NATS of three nodes: %s", (options, replicas) => {
    expect(compile(`${MINIMAL}insecure = true\nnats { ${options} }`).config.nats).toMatchObject({ replicas });
  });

  test("flags override files, but -join extends the join list", () => {
    const { config } = compile(`${MINIMAL} region = "a"\nports { http = 1000 }\nserver { join = ["s1"] }`, {
      region: "b",
      name: "n",
      bind: "127.0.0.2",
      ports: { rpc: 0 },
      join: ["s2:9"],
      logLevel: "debug",
      natsServers: ["localhost:4222"],
    });

    expect(config).toMatchObject({
      region: "b",
      name: "n",
      ports: { http: 1000, rpc: 0 },
      advertise: { http: { host: "127.0.0.2", port: 1000 }, rpc: { host: "127.0.0.2", port: 0 } },
      logLevel: "debug",
      nats: { servers: ["localhost:4222"], replicas: 1 },
    });
    expect(config.server.join).toEqual(["s1:4647", "s2:9"]);
  });

  test("a wildcard bind advertises the first private IPv4 address, or else loopback", () => {
    const alone = { ...machine, interfaces: machine.interfaces.slice(0, 1) };

    expect(compile(OPEN).config.advertise.rpc).toEqual({ host: "10.1.2.3", port: 4647 });
    expect(compileSettings([parseSettings(OPEN, "a.hcl")], {}, alone).config.advertise.rpc.host).toBe("127.0.0.1");
  });

  test("-dev runs server and client on loopback, with raw_exec, no data directory and no warnings", () => {
    const { config, warnings } = devConfig({ ports: { http: 0, rpc: 0 } }, machine);

    expect(config).toMatchObject({
      dev: true,
      name: "host-1",
      region: "global",
      dataDir: "",
      bindAddr: "127.0.0.1",
      ports: { http: 0, rpc: 0 },
      advertise: { http: { host: "127.0.0.1", port: 0 } },
      logLevel: "debug",
      server: { enabled: true, numSchedulers: 1 },
      client: { enabled: true, allocDir: "", options: { "driver.raw_exec.enable": "true" } },
      nats: undefined,
    });
    expect(warnings).toEqual([]);
  });

  test.each([
    ["", true, "127.0.0.1"],
    ['bind_addr = "localhost"', true, "127.0.0.1"],
    ['bind_addr = "0.0.0.0"\ninsecure = true', true, ""],
    ['client { network_interface = "eth0" }', true, "eth0"],
    [`${MINIMAL}\nbind_addr = "127.0.0.1"`, false, ""],
  ])("with %j and -dev %s, the network interface of tasks is %j", (text, dev, expected) => {
    expect(compile(text, { dev }).config.client.networkInterface).toBe(expected);
  });

  test("-dev runs server and client even if a file disables them, as in Nomad", () => {
    const { config } = compile("server { enabled = false }\nclient { enabled = false }", { dev: true });
    expect([config.server.enabled, config.client.enabled]).toEqual([true, true]);
  });

  test.each([
    ['"TRUE"', true],
    ['"t"', true],
    ["1", true],
    ['"False"', false],
    ['"0"', false],
    ['""', false],
  ])("a bool written as %s is %s", (written, expected) => {
    expect(compile(`${MINIMAL}log_json = ${written}`).config.logJson).toBe(expected);
  });

  test("region_size does not make a server wait for peers or run NATS, as bootstrap_expect does", () => {
    const sized = (size: number) => compile([MINIMAL, `server { region_size = ${size} }`]).config;

    expect(sized(3)).toMatchObject({ server: { regionSize: 3, bootstrapExpect: undefined }, managedNats: undefined });
    expect(() => sized(0)).toThrow("server.region_size");
  });

  test("a worker process needs only NATS", () => {
    const { config } = compile([], { worker: true, natsServers: ["n1:4222"] });

    expect(config).toMatchObject({ worker: { enabled: true }, server: { enabled: false }, client: { enabled: false } });
  });

  test("a server that expects peers joins NATS at gossip ports, and gRPC where the port is known", () => {
    const server = `server {
      bootstrap_expect = 3
      join             = ["far:5647"]
      retry_join       = ["a", "b:4648", "c:5648"]
    }`;
    const { config, warnings } = compile(`${OPEN}${server}\nadvertise { rpc = "10.1.1.1" }`);

    expect(warnings).toEqual([]);
    expect(config.managedNats).toEqual({
      earlyElections: true,
      expected: 3,
      listen: { host: "0.0.0.0", port: 4648 },
      advertise: { host: "10.1.1.1", port: 4648 },
      join: ["far:5647", "a:4648", "b:4648", "c:5648"],
      rpcJoin: ["far:5647", "a:4647", "b:4647"],
      key: undefined,
    });
    const off = compile(`${OPEN}${server}\nserver { early_elections = false }`);
    expect(off.config.managedNats?.earlyElections).toBe(false);
    expect(compile(`${OPEN}${server}\nnats { servers = ["n"] }`).config.managedNats).toBeUndefined();
    expect(() => compile(`${OPEN}${server}\nserver { encrypt = "short" }`)).toThrow("16, 24 or 32 bytes in base64");
    expect(() => compile(`${OPEN}${server}\nports { serf = 4647 }`)).toThrow("ports.serf must differ");
  });

  test("autopilot and leave options have Nomad's names and defaults", () => {
    const { config, warnings } = compile(`${MINIMAL}leave_on_terminate = true
      autopilot {
        cleanup_dead_servers      = false
        server_stabilization_time = "2s"
      }`);
    expect([config.leavesOn, warnings]).toEqual([["SIGTERM"], []]);
    expect(config.autopilot).toMatchObject({
      CleanupDeadServers: false,
      ServerStabilizationTime: 2e9,
      MaxTrailingLogs: 250,
    });
    expect(compile(MINIMAL).config).toMatchObject({ leavesOn: [], autopilot: undefined });
    expect(errorOf(`${MINIMAL}autopilot { min_quorum = -1 }`)).toContain("autopilot.min_quorum");
  });

  test("each option without an effect causes a warning", () => {
    const { warnings } = compile(
      `${OPEN}telemetry {\n  statsd_address = "x"\n}\nacl { enabled = false }
tls { http = false }
server { raft_multiplier = 1, join = ["old:4648"] }
client { drain_on_shutdown {} }
ports { serf = 1 }`,
    );

    expect(warnings).toEqual([
      "a.hcl:5:3: telemetry.statsd_address is ignored: metrics are not pushed; scrape /v1/metrics",
      "a.hcl:9:10: server.raft_multiplier is ignored: Steppe servers do not run Raft; NATS replicates the log",
      "ports.serf is ignored: it applies only to a server with bootstrap_expect above 1 and no nats block",
      "join address old:4648 uses Nomad's gossip port; use the server's RPC port (4647) instead",
      "as in Nomad, client.drain_on_shutdown needs leave_on_terminate or leave_on_interrupt",
    ]);
  });

  test("Consul and Vault use Nomad's option names, and are off unless configured", () => {
    const { config, warnings } = compile(`${MINIMAL}consul {
  address = "10.0.0.1:8501"
  ssl     = true
  token   = "c"
}
vault {
  enabled          = true
  address          = "http://vault.example:8200"
  create_from_role = "tasks"
  default_identity {
    aud = ["vault.io"]
    ttl = "1h"
  }
}`);

    expect(config.consul).toMatchObject({ address: "https://10.0.0.1:8501", token: "c" });
    expect(config.vault).toMatchObject({ address: "http://vault.example:8200", role: "tasks", jwtPath: "jwt-nomad" });
    expect(config.vaultIdentity).toEqual({ audience: ["vault.io"], ttlMs: 3_600_000 });
    expect(warnings).toEqual([]);
    expect(compile(`${MINIMAL}vault { address = "v" }`).config).toMatchObject({ consul: undefined, vault: undefined });
    expect(errorOf(`${MINIMAL}consul { address = "unix:///c.sock" }`)).toContain("consul.address must be host:port");
  });

  test("HTTP headers, CORS, host names and limits are compiled", () => {
    const { config, warnings } = compile(`${MINIMAL}http_api_response_headers {
  X-Frame-Options = "DENY"
}
cors {
  allowed_origins = ["https://ui.example"]
  max_age = "1m"
}
http_host_names = ["Steppe.internal"]
limits { http_max_conns_per_client = 7 }
enable_debug = true`);
    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      enableDebug: true,
      http: {
        responseHeaders: { "X-Frame-Options": "DENY" },
        connsPerClientMax: 7,
        cors: { allowedOrigins: ["https://ui.example"], allowedHeaders: [], allowCredentials: false, maxAgeMs: 60_000 },
        hostNames: expect.arrayContaining(["steppe.internal", config.name.toLowerCase()]),
      },
    });
    expect(compile(MINIMAL).config).toMatchObject({
      enableDebug: false,
      http: { responseHeaders: {}, connsPerClientMax: 100, cors: undefined },
    });
  });

  test.each([
    ["cors {}", "needs allowed_origins"],
    ['cors { allowed_origins = ["ui.example"] }', "must be scheme://host or scheme://host:port"],
    ['cors {\n allowed_origins = ["*"]\n allow_credentials = true\n}', "list the origins in cors.allowed_origins"],
    ['http_api_response_headers { "a b" = "c" }', "is not a valid HTTP header"],
    ["limits { http_max_conns_per_client = -1 }", "must be at least 0, not -1"],
  ])("%s is refused", (text, expected) => {
    expect(() => compile(`${MINIMAL}${text}`)).toThrow(expected);
  });

  test("ACLs are off by default, and the authoritative region defaults to the agent's own", () => {
    expect(compile(MINIMAL).config.acl).toMatchObject({ enabled: false, authoritativeRegion: "global" });
    const text = 'acl { enabled = true }\nserver { authoritative_region = "eu" }';
    expect(compile(`${MINIMAL}${text}`).config.acl).toMatchObject({ enabled: true, authoritativeRegion: "eu" });
  });

  test("federation options have defaults, and too little memory is refused", () => {
    expect(compile(MINIMAL).config.federation).toEqual({ follow: undefined, memoryBytes: 2 ** 30, relay: false });
    const text = 'federation {\n follow = ["eu", "*"]\n memory = "2GiB"\n relay = true\n}';
    expect(compile(`${MINIMAL}${text}`).config.federation).toEqual({
      follow: ["eu", "*"],
      memoryBytes: 2 ** 31,
      relay: true,
    });
    expect(() => compile(`${MINIMAL}federation { memory = "1MB" }`)).toThrow("federation.memory");
  });

  test("a tls block is compiled, and verifies server names by default", () => {
    const files = 'ca_file = "/ca.pem"\ncert_file = "/cert.pem"\nkey_file = "/key.pem"\n';
    const { config, warnings } = compile(
      `${MINIMAL}tls {\n http = true\n rpc = true\n ${files} tls_min_version = "tls13"\n rpc_upgrade_mode = false\n}`,
    );

    expect(config.tls).toEqual({
      http: true,
      rpc: true,
      caFile: "/ca.pem",
      certFile: "/cert.pem",
      keyFile: "/key.pem",
      verifyServerHostname: true,
      verifyHttpsClient: false,
      minVersion: "TLSv1.3",
    });
    expect(warnings).toEqual([]);
    expect(compile(`${MINIMAL}tls {\n${files}}`).config.tls).toBeUndefined();
  });

  test.each([
    ["tls { rpc = true }", "a.hcl:3:1: tls needs ca_file when http or rpc is true"],
    ['tls { http = true, ca_file = "ca.pem" }', 'a.hcl:3:30: tls.ca_file must be an absolute path, not "ca.pem"'],
    ["tls { verify_https_client = true }", "a.hcl:3:29: tls.verify_https_client needs tls.http = true"],
    [
      'tls { http = true, ca_file = "/a", cert_file = "/b", key_file = "/c", tls_min_version = "tls11" }',
      'tls.tls_min_version must be one of tls12, tls13, not "tls11"',
    ],
    [
      "server { heartbeat_grace = true }",
      'a.hcl:3:28: server.heartbeat_grace must be a duration such as "30s" (or whole nanoseconds), not the bool true',
    ],
    ['server { heartbeat_grace = "30" }', "a.hcl:3:28: server.heartbeat_grace must be a duration"],
    [
      'server { min_heartbeat_ttl = "-1s" }',
      "a.hcl:3:30: server.min_heartbeat_ttl must be at least 1 ms, not -1000 ms",
    ],
    ['ports { http = "http" }', 'a.hcl:3:16: ports.http must be a whole number, not the string "http"'],
    ["ports { http = 70000 }", "a.hcl:3:16: ports.http must be between 0 and 65535, not 70000"],
    ["ports { rpc = 4646 }", "a.hcl:3:15: ports.rpc must differ from ports.http (4646)"],
    ["name = [1]", "a.hcl:3:8: name must be a string, not a list"],
    ['region = "a b"', "a.hcl:3:10: region must be 1 to 128 characters"],
    ["server = 1", 'a.hcl:3:10: "server" is a block'],
    ["region {}", 'a.hcl:3:1: "region" is an option, not a block'],
    ['log_level = "loud"', "a.hcl:3:13: log_level must be one of trace, debug, info, warn, error, silent"],
    ['bind_addr = "{{ GetInterfaceIP \\"none0\\" }}"', "a.hcl:3:13: bind_addr"],
    [
      'server { join = ["provider=aws tag_key=x"] }',
      "a.hcl:3:17: server.join asks for cloud discovery, which is not supported",
    ],
    ['server { enabled_schedulers = ["core"] }', "a.hcl:3:31: server.enabled_schedulers must be one of service, batch"],
    [
      "server { job_default_priority = 100 }",
      "a.hcl:3:33: server.job_default_priority must be between 50 and 99, not 100",
    ],
    [
      'client { reserved { reserved_ports = "80-22" } }',
      "a.hcl:3:38: client.reserved.reserved_ports must be ports and ranges",
    ],
    ['client { host_volume "v" {} }', "a.hcl:3:10: client.host_volume.v needs a path"],
    [
      "client { min_dynamic_port = 40000 }",
      "a.hcl:3:29: client.min_dynamic_port (40000) must not be above client.max_dynamic_port (32000)",
    ],
    ["nats {}", "a.hcl:3:1: nats needs servers"],
    ['nats { servers = ["http://x"] }', "a.hcl:3:18: nats.servers must be nats://host:port"],
    ['nats { servers = ["n:4222"], replicas = 2 }', "a.hcl:3:41: nats.replicas must be 1, 3 or 5, not 2"],
    ['nats { servers = ["n:4222"], user = "u" }', "a.hcl:3:1: nats needs both user and password, or neither"],
    [
      'nats { servers = ["n:4222"], token = "t", credentials_file = "/c" }',
      "a.hcl:3:1: nats accepts only one kind of credential",
    ],
    ["worker { http_port = 65536 }", "worker.http_port must be"],
    ["worker { enabled = true }", "a.hcl:3:20: worker.enabled cannot be combined with server.enabled"],
    ['data_dir_ = "x" }', "a.hcl:3:17: expected an option or a block"],
  ])("%s is refused with its position in the file", (line, message) => {
    expect(errorOf(MINIMAL + line)).toContain(message);
  });

  test.each([
    ['data_dir = "/d"', {}, "there is nothing to run"],
    ["server { enabled = true }", {}, "data_dir must be set"],
    ['data_dir = "d"\nserver { enabled = true }', {}, "a.hcl:1:12: data_dir must be an absolute path"],
    ['data_dir = "/d"\nclient { enabled = true }', {}, "client.servers must list at least one server"],
    ['data_dir = "/d"\nclient { enabled = true }\nconsul {}', {}, "does not discover servers through Consul"],
    [MINIMAL, { bind: "a b" }, 'flag -bind: bind_addr must be one address, not "a b"'],
    ["", { worker: true }, "flag -worker: worker.enabled needs a nats block"],
  ] as const)("%j with flags %j is refused with an explanation", (text, overrides, message) => {
    expect(errorOf(text, overrides)).toContain(message);
  });

  describe("files", () => {
    let folder = "";
    beforeAll(async () => {
      folder = await mkdtemp(join(tmpdir(), "steppe-config-"));
      await mkdir(join(folder, "d", "deeper.hcl"), { recursive: true });
      await writeFile(join(folder, "d", "20.json"), '{"region": "second"}');
      await writeFile(join(folder, "d", "10.hcl"), `${MINIMAL}region = "first"`);
      await writeFile(join(folder, "d", "note.txt"), "not read {");
      await writeFile(join(folder, "d", ".#10.hcl"), "not read {");
      await writeFile(join(folder, "last.conf"), 'datacenter = "dc9"');
    });
    afterAll(() => rm(folder, { recursive: true }));

    test("a directory's *.hcl and *.json files are read in name order, before the next path", async () => {
      const { config, files } = await loadConfig([join(folder, "d"), join(folder, "last.conf")], {}, machine);

      expect(files.map((file) => file.slice(folder.length + 1))).toEqual(["d/10.hcl", "d/20.json", "last.conf"]);
      expect(config).toMatchObject({ region: "second", datacenter: "dc9" });
    });

    test.each([
      ["agent.conf", '{"datacenter": "dc1"}'],
      ["agent", '\ufeff{"Datacenter": "dc1"}'],
      ["agent.JSON", '\n { "DATACENTER": "dc1" }'],
      ["agent.json", 'datacenter = "dc1"'],
    ])("the format of %s with %j is detected from its content", async (name, text) => {
      await writeFile(join(folder, name), text);
      const { config, warnings } = await loadConfig([join(folder, name)], { dev: true }, machine);
      expect([config.datacenter, warnings]).toEqual(["dc1", []]);
    });

    test.each([
      [
        "Latin-1",
        Buffer.from('region = "eu"\ndatacenter = "caf\u00e9"', "latin1"),
        " is not UTF-8 text; save it as UTF-8",
      ],
      ["UTF-16", Buffer.from('\ufeffdatacenter = "dc1"', "utf16le"), " is not UTF-8 text; save it as UTF-8"],
      [
        "UTF-16 without a BOM",
        Buffer.from('datacenter = "dc1"', "utf16le"),
        ":1:2: unexpected control character (U+0000); save the file as UTF-8",
      ],
    ])("a file in %s is refused with an encoding error", async (_, bytes, message) => {
      const path = join(folder, "encoded.hcl");
      await writeFile(path, bytes);
      await expect(loadConfig([path], { dev: true }, machine)).rejects.toThrow(`${path}${message}`);
    });

    test("a missing path is named in the error", async () => {
      await expect(loadConfig([join(folder, "none")])).rejects.toThrow(
        /configuration .*none cannot be read: there is no such file or directory; check the path/,
      );
    });
  });
});

describe("zero", () => {
  test.each([...UNSET_BY_ZERO])("leaves %s at its default", (path) => {
    const text = path.split(".").reduceRight((inner, name) => (inner ? `${name} { ${inner} }` : `${name} = 0`), "");

    expect(compile([MINIMAL, text]).config).toEqual(compile(MINIMAL).config);
  });

  test("does not override an earlier file where it means unset", () => {
    const later = 'client { min_dynamic_port = 0, gc_interval = "0s" }';
    const { client } = compile([`${MINIMAL}client { min_dynamic_port = 25000 }`, later]).config;

    expect(client.dynamicPorts).toEqual({ min: 25_000, max: 32_000 });
  });

  test("lifts the limit job_max_count", () => {
    expect(compile([MINIMAL, "server { job_max_count = 0 }"]).config.server.jobMaxCount).toBe(0);
  });
});

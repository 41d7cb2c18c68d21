// Who may join the NATS cluster that servers run. An intruder here is a real nats-server with a route to one of them.
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Authority, createAuthority } from "@steppe/certificates";
import { freePort, startNats } from "@steppe/log/internal";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { filesOf, flipBit, LOG_BLOCKS } from "./disk-faults.ts";
import { expectVariables, logged, put, startAll, untilHealthy } from "./replicated.ts";

const DEBUG = 'log_level = "debug"';

/** Two of three are a majority, but the region's first log needs all. */
async function expectOneRegion(three: readonly [Machine, Machine, Machine]): Promise<void> {
  await startAll(three);
  await put(three[0], "shared");
  await expectVariables(three[2], ["shared"]);
}

async function expectRefused(folder: string, target: Machine, refusal: string, tls?: object): Promise<void> {
  const file = join(folder, "intruder.conf");
  const cluster = { name: "global", listen: `127.0.0.1:${await freePort()}`, routes: [`nats://${target.gossip}`], tls };
  writeFileSync(file, JSON.stringify({ cluster }));
  await using _intruder = await startNats({ args: ["-c", file] });
  await logged(target, refusal);
}

/** Files of a certificate with Nomad's names; `insecure`: an intruder does not care whom it reaches. */
async function issue(folder: string, authority: Authority, name: string) {
  const request = { commonName: name, dnsNames: [name, "localhost"], ipAddresses: [], days: 1 };
  const { cert, key } = await authority.sign(request);
  const write = (kind: string, text: string) => {
    writeFileSync(join(folder, `${name}-${kind}.pem`), text);
    return join(folder, `${name}-${kind}.pem`);
  };
  return { ca_file: write("ca", authority.cert), cert_file: write("cert", cert), key_file: write("key", key) };
}

async function tlsBlock(folder: string, authority: Authority): Promise<string> {
  const files = Object.entries(await issue(folder, authority, "server.global.nomad"));
  return `tls {\n rpc = true\n ${files.map(([name, path]) => `${name} = "${path}"`).join("\n")}\n}`;
}

test("with TLS, only a server's certificate joins", async () => {
  await using machines = new Machines();
  const authority = await createAuthority("test", 1);
  const tls = await tlsBlock(machines.folder, authority);
  const three = await machines.three("global", `${DEBUG}\n${tls}`);
  await expectOneRegion(three);
  const ofNode = await issue(machines.folder, authority, "client.global.nomad");
  await expectRefused(machines.folder, three[0], "authentication error", { ...ofNode, insecure: true });
});

test("with no key and no TLS, servers on the network trust only the certificates at their join addresses", {
  tags: ["slow"],
}, async () => {
  await using machines = new Machines();
  const three = await machines.three("global", `${DEBUG}\naddresses { serf = "0.0.0.0" }`);
  await expectOneRegion(three);
  await logged(three[0], "set server.encrypt");
  const name = `server.${Buffer.from("global").toString("hex")}.steppe`;
  const forged = await issue(machines.folder, await createAuthority(name, 1), name);
  await expectRefused(machines.folder, three[0], "certificate signed by unknown authority", {
    ...forged,
    insecure: true,
  });
});

test("a server with another key, or of another region, is named and stays outside", async () => {
  await using machines = new Machines();
  const [one, other, foreign] = await machines.three();
  const withKey = async () => {
    const { output } = await runSteppe(["operator", "gossip", "keyring", "generate"]);
    return `${DEBUG}\nserver { encrypt = "${output.trim()}" }`;
  };
  one.configure("global", 3, [other, foreign], await withKey());
  other.configure("global", 3, [one], await withKey());
  foreign.configure("eu", 3, []);
  await Promise.all([one, other, foreign].map((it) => it.launch()));
  await logged(
    one,
    `1 of 3 servers (server.bootstrap_expect) are connected: ${other.gossip} responds but has not joined ` +
      `(server names must be unique, and all servers need the same server.encrypt); ${foreign.gossip} belongs to region eu`,
  );

  const file = join(one.dataDir, "server/nats/nats-server.conf");
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const { host, port } = JSON.parse(readFileSync(file, "utf8"));
  expect(host).toBe("127.0.0.1");
  await expect(connectNats({ servers: [`${host}:${port}`], name: "anybody", logger: silentLogger })).rejects.toThrow(
    /Authorization/,
  );
});

test("on loopback a route needs a password, too", async () => {
  await using machines = new Machines();
  const [one] = await machines.three("global", DEBUG);
  await one.launch();
  await logged(one, "nats-server started");
  await expectRefused(machines.folder, one, "authentication error");
});

const SLOW = { tags: ["slow"] };

test("with ACLs, a join needs no token only while a new server waits, and only with TLS", SLOW, async () => {
  await using machines = new Machines();
  const acl = "acl { enabled = true }";
  const tls = await tlsBlock(machines.folder, await createAuthority("test", 1));
  const [three, plain] = [await machines.three(), await machines.add("plain")];
  for (const it of three) it.configure("global", 3, [], `${acl}\n${tls}`);
  plain.configure("global", 3, [], acl);
  await Promise.all([...three, plain].map((it) => it.launch().then(() => logged(it, "HTTP listens"))));
  const join = async ({ http }: Machine) =>
    (await call("PUT", `${http}/v1/agent/join?address=${three[0].gossip}`)).status;
  expect([await join(plain), await join(three[1]), await join(three[2])]).toEqual([503, 200, 200]);
  await logged(three[1], "agent started");
  expect(await join(three[1])).toBe(403);
});

test("with TLS, the nodes find each other again after a reset of the cluster", SLOW, async () => {
  await using machines = new Machines();
  const three = await machines.three("global", await tlsBlock(machines.folder, await createAuthority("test", 1)));
  await expectOneRegion(three);
  await untilHealthy(three);
  await Promise.all(three.map((it) => it.stop()));
  for (const it of three) flipBit(filesOf(it, LOG_BLOCKS)[0]);
  await Promise.all(three.map((it) => it.launch()));
  await Promise.any(three.map((it) => logged(it, "resetting the region's NATS cluster")));
  await untilHealthy(three);
  await expectVariables(three[1], ["shared"]);
});

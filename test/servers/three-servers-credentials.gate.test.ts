// Who may join the NATS cluster that servers run.

import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { createAuthority } from "@steppe/runtime/certificates";
import { expect, test } from "vitest";
import { Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { logged } from "./replicated.ts";
import { DEBUG, expectOneRegion, expectRefused, issue, tlsBlock } from "./three-servers-credentials.ts";

test("with TLS, only a server's certificate joins", async () => {
  await using machines = new Machines();
  const authority = await createAuthority("test", 1);
  const tls = await tlsBlock(machines.folder, authority);
  const three = await machines.three("global", `${DEBUG}\n${tls}`);
  await expectOneRegion(three);
  const ofNode = await issue(machines.folder, authority, "client.global.nomad");
  await expectRefused(machines.folder, three[0], "authentication error", { ...ofNode, insecure: true });
});

test("a server with another key or of another region cannot join, and is named in the log", async () => {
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

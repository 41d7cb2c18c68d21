// The entry point of the router container.
//
// The router carries all connections between processes, and mounts all volumes. Its control port requires a secret that
// only users of the Docker engine can read, and the port's CONNECT tunnels reach only the cluster's containers.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { createControlPort } from "../../../http/control-port.ts";
import { LinkProxy, type ProxyListener } from "../../../links/proxy.ts";
import { GOOD, type Rule } from "../../../links/rules.ts";
import { isContainerAddress } from "../subnet.ts";
import { certify } from "./certify.ts";
import { Disks } from "./disks.ts";
import { CODE, CONFIGS, CONTROL_PORT, type Commands, type Route, SECRET_VARIABLE } from "./protocol.ts";

const secret = process.env[SECRET_VARIABLE];
if (!secret) throw new Error(`${SECRET_VARIABLE} is not set`);
// Steppe's code was copied with its file modes from the host, but the cluster's processes run it as another user.
execFileSync("chmod", ["-R", "a+rX", CODE]);

let subnet: string | undefined;
let serviceAddresses: readonly string[] = [];
let routes: readonly Route[] = [];
const listeners = new Map<number, ProxyListener>();
const proxy = new LinkProxy("0.0.0.0", (address) => routes.find((it) => it.address === address)?.id);
const disks = new Disks();

const commands: Commands = {
  ping() {},
  async route(newSubnet, newRoutes, newServiceAddresses = []) {
    serviceAddresses = newServiceAddresses;
    subnet = newSubnet;
    routes = newRoutes;
    for (const { id, forwards } of routes) {
      for (const { from } of forwards) if (!listeners.has(from)) listeners.set(from, await proxy.open(id, from));
    }
  },
  setUp(id, isUp) {
    for (const { address, forwards } of routes.filter((route) => route.id === id)) {
      for (const { from, to } of forwards)
        listeners.get(from)?.forwardTo(isUp ? { host: address, port: to } : undefined);
    }
  },
  setRules: (rules) => proxy.setRules(rules.map(withRate)),
  writeFiles(name, files) {
    for (const [file, text] of Object.entries(files)) writeAtomic(join(CONFIGS, name, file), text, { mode: 0o666 });
  },
  certify,
  hasData: () => disks.hasData(),
  wipe: (name) => disks.wipe(name),
  setDiskFull: (name, isFull) => disks.setFull(name, isFull),
  saveDisks: () => disks.save(),
};

const mayReach = (host: string): boolean =>
  serviceAddresses.includes(host) || (subnet !== undefined && isContainerAddress(subnet, host));
createControlPort({ secret, commands, mayReach }).listen(CONTROL_PORT, "0.0.0.0");

/** Restores an unlimited rate, because JSON turns `Infinity` into null. */
function withRate(rule: Rule): Rule {
  const { quality } = rule;
  return quality === "cut" ? rule : { ...rule, quality: { ...quality, rate: quality.rate ?? GOOD.rate } };
}

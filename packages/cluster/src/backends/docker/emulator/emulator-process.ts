// The entry point of the container that runs the network emulator, which injects network faults. The emulator enters
// the network namespaces of the cluster's containers and of the user's containers on the cluster's networks, but never
// the host's namespace.
import { createControlPort } from "../../../http/control-port.ts";
import type { Rule } from "../../../links/rules.ts";
import { until } from "../../../until.ts";
import { CONTROL_PORT, SECRET_VARIABLE } from "../router/protocol.ts";
import { isInSubnet } from "../subnet.ts";
import { Containers } from "./containers.ts";
import { Guests, listProjectNetworks } from "./guests.ts";
import { killPaused } from "./kill-paused.ts";
import type { Commands, Settings } from "./protocol.ts";

const INTERFACE_TIMEOUT_MS = 5_000;

// The host reads the reason for a failed start from the standard output.
process.on("uncaughtException", (error) => {
  console.log(error);
  process.exit(1);
});
const { addRoutes, Emulator, findInterface, testRules } = await import("../../../network/emulator.ts");

const secret = process.env[SECRET_VARIABLE];
if (!secret) throw new Error(`${SECRET_VARIABLE} is not set`);
const settings: Settings = JSON.parse(process.argv[2] ?? "");
const projectNetworks = await listProjectNetworks(settings);
const guests = new Guests(settings, projectNetworks);
// The emulator's own container must also be attached to the networks of the user's Compose project.
const failures = await guests.attach();
const networks = [
  { name: settings.network, gateway: settings.gateway },
  ...projectNetworks.map(({ Name, IPAM }) => ({ name: Name, gateway: IPAM.Config[0].Gateway })),
];
const emulators = await Promise.all(
  networks.map(async ({ name, gateway }) => {
    const find = () => findInterface(({ family, cidr }) => family === "IPv4" && isInSubnet(cidr ?? "", gateway));
    // The kernel lists an interface a moment after Docker has added it.
    const own = await until(failures[0] ?? `an interface on ${name}`, find, { timeoutMs: INTERFACE_TIMEOUT_MS });
    return { name, emulator: new Emulator({ device: own.name, mac: own.mac, latency: settings.latency, gateway }) };
  }),
);
const containers = new Containers(settings);
let rules: readonly Rule[] | undefined;

function steer(): void {
  if (rules === undefined) return;
  // Cut the links to machines that have lost power, so that the router container, which proxies their ports, neither
  // accepts nor refuses connections for them. An active rule also keeps the peers' ARP entries pinned, so no failed ARP
  // request reveals that a container is gone.
  const cuts = containers.machinesOff.map((to): Rule => ({ from: "*", to, quality: "cut" }));
  for (const { name, emulator } of emulators) emulator.apply(containers.membersOn(name), [...rules, ...cuts]);
}

function onChange(): void {
  steer();
  for (const { namespace, mac, gateways } of containers.routes) addRoutes(namespace, mac, gateways);
  void guests.attach();
}

const commands: Commands = {
  ping() {},
  setRules(newRules, tested = []) {
    rules = newRules ?? rules ?? [];
    steer();
    return testRules(() => containers.endpoints, tested);
  },
  async unplug(machines) {
    await containers.unplug(machines);
    steer();
  },
  plugIn(container) {
    containers.plugIn(container);
    steer();
  },
  killPaused,
  outsiders: () => containers.outsiders,
  attachGuests: () => guests.attach(),
};

process.on("SIGTERM", () => {
  for (const { name, emulator } of emulators) emulator.release(containers.membersOn(name));
  process.exit();
});
await Promise.all([containers.follow(onChange), ...emulators.map(({ emulator }) => emulator.ready)]);
onChange();
createControlPort({ secret, commands, mayReach: () => false }).listen(CONTROL_PORT, "0.0.0.0");

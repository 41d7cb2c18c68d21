/**
 * Faults as data: kind, target, start and duration. A run's faults are drawn before it starts, so that a failing run
 * can be repeated with fewer faults.
 */

import type { FileErrorCode } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import type { SeededRandom } from "../kernel/random.ts";
import type { LogFault } from "../log/store.ts";
import type { Disturbance } from "../network/network.ts";
import { type Machine, ServerMachine } from "../world/machine.ts";
import type { Flaw } from "../world/task-node.ts";
import { type Region, type RegionShape, regionOf, type World } from "../world/world.ts";
import { type LogLoss, loseLog, mayLoseDisk, scheduleBackups } from "./log-loss.ts";
import type { LostResponses } from "./lost-responses.ts";
import { cutOffNatsNode, drawNatsNodeCutOff, type NatsNodeCutOff } from "./nats-node.ts";
import { type Restore, scheduleRestore } from "./restore.ts";
import type { Upgrade } from "./upgrades.ts";

export type Fault = { readonly atMs: number; readonly forMs: number } & (
  | { readonly kind: "crash"; readonly machine: string }
  /** The process crashes just before or after its `count`-th next side effect (a message or a disk operation). */
  | { readonly kind: "die-at-effect"; readonly machine: string; readonly count: number }
  | { readonly kind: "restart"; readonly machine: string }
  | { readonly kind: "pause"; readonly machine: string }
  | { readonly kind: "slow"; readonly machine: string; readonly byMs: number }
  | { readonly kind: "clock-jump"; readonly machine: string; readonly ms: number }
  /** A jump that is undone at the fault's end. It belongs to the machine, so a process may start under it. */
  | { readonly kind: "wrong-clock"; readonly machine: string; readonly ms: number }
  /** Partitions the machine. `out` blocks the messages that it sends, and `in` the messages sent to it. */
  | { readonly kind: "cut-off"; readonly machine: string; readonly way: "out" | "in" | "both" }
  /** Partitions the machine from the log and the bus only. */
  | { readonly kind: "cut-from-nats"; readonly machine: string; readonly way: "out" | "in" | "both" }
  | { readonly kind: "regions-apart"; readonly region: string; readonly way: "out" | "in" | "both" }
  /** Cuts only the link between two regions. */
  | { readonly kind: "link-cut"; readonly region: string; readonly other: string; readonly way: "out" | "in" | "both" }
  /** Unsynced data may be lost or corrupted. */
  | { readonly kind: "power-loss"; readonly machine: string }
  /** All servers of a region lose power at once. */
  | { readonly kind: "blackout"; readonly region: string }
  /** All machines of the region restart without their data. With `keepsNodes`, the nodes are spared. */
  | { readonly kind: "wipe"; readonly region: string; readonly keepsNodes?: boolean }
  | { readonly kind: "bad-tasks"; readonly region: string; readonly flaw: Flaw }
  /** The server restarts with an empty disk. */
  | { readonly kind: "disk-loss"; readonly machine: string }
  | { readonly kind: "bad-disk"; readonly machine: string; readonly failsWith: FileErrorCode }
  /** Each sync takes between `leastMs` (default 0) and `byMs` longer. */
  | { readonly kind: "slow-disk"; readonly machine: string; readonly leastMs?: number; readonly byMs: number }
  | ({ readonly kind: "bad-network" } & Disturbance)
  | ({ readonly kind: "bad-log"; readonly region: string } & LogFault)
  /**
   * The log elects a new leader. The fraction `kept` of the appends during the election survives. The new leader
   * briefly reports `lag` fewer records than it has.
   */
  | { readonly kind: "leader-change"; readonly region: string; readonly kept: number; readonly lag: number }
  | NatsNodeCutOff
  | LostResponses
  | LogLoss
  | Restore
  | Upgrade
);

export type FaultKind = Fault["kind"];

const WAYS = ["out", "in", "both", "both"] as const;

/** With "journal", servers have disks, and some of the faults target those disks. */
export type Durability = "journal" | "log";

/** Draws random faults between `fromMs` and `untilMs`. */
export function drawFaults(
  random: SeededRandom,
  regions: readonly RegionShape[],
  durability: Durability,
  fromMs: number,
  untilMs: number,
): readonly Fault[] {
  if (durability === "journal" && random.chance(BEHIND_SHARE)) return drawOneBehind(random, regions, fromMs, untilMs);
  const count = 2 + random.below(9);
  const draw = () =>
    durability === "journal" && random.chance(DISK_SHARE)
      ? drawDiskFault(random, regions, fromMs, untilMs)
      : drawFault(random, regions, fromMs, untilMs);
  const faults = Array.from({ length: count }, draw);
  if (durability === "journal" && random.chance(LOSS_SHARE)) {
    for (let n = random.pick([1, 1, 2]); n > 0; n--) faults.push(drawLogLoss(random, regions, fromMs, untilMs));
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Among the runs in which servers have disks: the fraction that uses `drawOneBehind`, and the fraction of the remaining
 * runs in which the log loses records.
 */
const BEHIND_SHARE = 0.12;
const LOSS_SHARE = 0.5;

/** One server falls behind. Before it catches up, the log loses records that the other servers have applied. */
function drawOneBehind(
  random: SeededRandom,
  regions: readonly RegionShape[],
  fromMs: number,
  untilMs: number,
): readonly Fault[] {
  const { name, servers } = random.pick(regions);
  const machine = `${name}-server${random.below(servers)}`;
  const lossMs = Math.round(random.between(fromMs + 4000, Math.max(fromMs + 4001, untilMs - 2000)));
  const loss: Fault = { ...drawLogLoss(random, regions, fromMs, untilMs), region: name, atMs: lossMs };
  const atMs = Math.round(lossMs - random.between(500, 3500));
  const forMs = Math.round(lossMs + loss.forMs - atMs + random.between(-200, 1500));
  const behind = random.pick<Fault>([
    { kind: "cut-from-nats", machine, way: random.pick(["in", "both"]), atMs, forMs },
    { kind: "pause", machine, atMs, forMs },
    { kind: "crash", machine, atMs, forMs },
    { kind: "slow-disk", machine, byMs: forMs, atMs, forMs },
  ]);
  return [behind, loss];
}
const HOW_LOST = ["tail", "tail", "tail", "emptied", "gone", "restored", "restored"] as const;

function drawLogLoss(
  random: SeededRandom,
  regions: readonly RegionShape[],
  fromMs: number,
  untilMs: number,
): Fault & LogLoss {
  const atMs = Math.round(random.between(fromMs + 1000, untilMs));
  const forMs = Math.round(random.between(100, 3000));
  const region = random.pick(regions).name;
  return { kind: "log-loss", region, how: random.pick(HOW_LOST), share: random.fraction(), atMs, forMs };
}

const DISK_SHARE = 0.3;
const DISK_CODES = ["full", "full", "failed", "read-only"] as const;

function drawDiskFault(random: SeededRandom, regions: readonly RegionShape[], fromMs: number, untilMs: number): Fault {
  const atMs = Math.round(random.between(fromMs, untilMs));
  const when = { atMs, forMs: Math.round(Math.min(untilMs - atMs, random.between(100, 8000))) };
  const region = random.pick(regions);
  const machine = `${region.name}-${random.pick([...many("server", region.servers), ...many(LEADER, region.servers)])}`;
  const draws: readonly (() => Fault)[] = [
    () => ({ kind: "power-loss", machine, ...when }),
    () => ({ kind: "power-loss", machine, ...when }),
    () => ({ kind: "blackout", region: region.name, ...when }),
    () => ({ kind: "disk-loss", machine, ...when }),
    () => ({ kind: "bad-disk", machine, failsWith: random.pick(DISK_CODES), ...when }),
    () => ({ kind: "slow-disk", machine, byMs: Math.round(random.between(20, 1500)), ...when }),
  ];
  return random.pick(draws)();
}

function drawFault(random: SeededRandom, regions: readonly RegionShape[], fromMs: number, untilMs: number): Fault {
  const atMs = Math.round(random.between(fromMs, untilMs));
  // The leader's lease lasts 3 s, so half of the faults are shorter than a lease.
  const drawnMs = random.chance(0.5) ? random.between(100, 3000) : random.between(3000, 10_000);
  const forMs = Math.round(Math.min(untilMs - atMs, drawnMs));
  const when = { atMs, forMs };
  /** Longer than a lease. */
  const awhile = { forMs: Math.round(Math.min(untilMs - atMs, random.between(3000, 9000))) };
  const region = random.pick(regions);
  // The current leader gets as much weight as all named servers together.
  const servers = [...many("server", region.servers), ...many("leader", region.servers)];
  const machines = [...servers, ...many("worker", region.workers), ...many("node", region.nodes)];
  const machine = `${region.name}-${random.pick(machines)}`;
  const server = `${region.name}-${random.pick(servers)}`;
  const way = random.pick(WAYS);
  const draws: readonly (() => Fault)[] = [
    () => ({ kind: "crash", machine, ...when }),
    () => ({ kind: "die-at-effect", machine, count: 1 + random.below(60), ...when }),
    () => ({ kind: "die-at-effect", machine: server, count: 1 + random.below(200), ...when }),
    () => ({ kind: "restart", machine: server, ...when }),
    () => ({ kind: "pause", machine, ...when }),
    () => ({ kind: "slow", machine, byMs: Math.round(random.between(5, 120)), ...when }),
    () => ({ kind: "clock-jump", machine, ms: Math.round(random.between(-20_000, 20_000)), ...when }),
    () => ({ kind: "cut-off", machine, way, ...when }),
    () => ({ kind: "cut-from-nats", machine: server, way, ...when }),
    () => ({ ...drawNatsNodeCutOff(random, server), atMs }),
    () => ({ ...awhile, kind: "cut-from-nats", machine: `${region.name}-${LEADER}`, way, atMs }),
    () => ({ ...awhile, kind: "pause", machine: `${region.name}-${LEADER}`, atMs }),
    () => ({ kind: "regions-apart", region: region.name, way, ...when }),
    () => ({
      kind: "bad-network",
      loss: random.between(0, 0.3),
      late: random.between(0, 0.3),
      lateMs: random.between(5, 2000),
      ...when,
    }),
    () => ({ kind: "bad-log", region: region.name, stalled: true, ...when }),
    () => ({
      kind: "leader-change",
      region: region.name,
      kept: random.fraction(),
      lag: random.below(5),
      atMs,
      forMs: Math.round(random.between(300, 5000)),
    }),
    () => ({
      kind: "bad-log",
      region: region.name,
      ackLoss: random.between(0.05, 1),
      doubled: random.between(0, 0.5),
      ...when,
    }),
    () => ({
      kind: "bad-log",
      region: region.name,
      slowMs: random.between(10, 3000),
      doubled: random.between(0, 0.2),
      ...when,
    }),
  ];
  return random.pick(draws)();
}

function many(kind: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => (kind === LEADER ? LEADER : `${kind}${n}`));
}

/** A placeholder for the server that is the region's leader when the fault begins. */
const LEADER = "leader";

/** How long a machine may take to recover after a fault. */
const AFTERMATH_MS = 2500;
/** How long all servers may take to notice that the log has lost records. */
const SETTLES_MS = 15_000;

/** How long a newly elected log leader may lag behind the committed records. */
const NEW_LEADER_MS = 1500;

/** Injects the faults on schedule. `heal` ends all active faults and starts the machines that are down. */
export class Faults {
  readonly #world: World;
  readonly #machines: ReadonlyMap<string, Machine>;
  readonly #ends: Set<() => void> = new Set();
  readonly #faults: readonly Fault[];
  readonly #backups: ReturnType<typeof scheduleBackups>;
  #isHealing = false;

  constructor(world: World, faults: readonly Fault[]) {
    this.#world = world;
    this.#faults = faults;
    this.#machines = new Map(world.machines.map((machine) => [machine.name, machine]));
    this.#backups = scheduleBackups(
      world,
      faults.filter((fault) => fault.kind === "log-loss"),
    );
    for (const fault of faults)
      if (fault.kind === "upgrade") this.#machine(fault.machine).logVersion = OLDEST_PEER.logVersion;
    for (const fault of faults) if (fault.kind === "restore") scheduleRestore(this.#region(fault.region), world, fault);
    for (const fault of faults) world.kernel.at(fault.atMs, `fault ${fault.kind}`, () => this.#begin(fault));
  }

  heal(): void {
    this.#isHealing = true;
    for (const end of [...this.#ends]) end();
    for (const machine of this.#world.machines) {
      machine.life?.dieAtEffect(Number.POSITIVE_INFINITY);
      machine.start();
    }
    this.#world.addTrace("all faults are over");
  }

  #begin(drawn: Fault): void {
    const fault = "machine" in drawn ? { ...drawn, machine: this.#named(drawn.machine) } : drawn;
    this.#world.addTrace(describeFault(fault));
    const undo = this.#start(fault);
    if (undo === undefined) return;
    const end = () => {
      if (this.#ends.delete(end)) undo();
    };
    this.#ends.add(end);
    this.#world.kernel.after(fault.forMs, `end of ${fault.kind}`, end);
  }

  /** Injects the fault. Returns a function that undoes it, if it needs undoing. */
  #start(fault: Fault): (() => void) | undefined {
    const { network } = this.#world;
    switch (fault.kind) {
      case "crash":
        return void this.#machine(fault.machine).crash(fault.forMs);
      case "upgrade":
        return void this.#machine(fault.machine).upgrade(fault.forMs);
      case "die-at-effect":
        return void this.#machine(fault.machine).life?.dieAtEffect(fault.count);
      case "restart": {
        const server = this.#server(fault.machine);
        const { life } = server;
        if (life !== undefined) life.post(fault.atMs, "told to stop", () => void server.restart());
        return undefined;
      }
      case "pause":
        return void this.#machine(fault.machine).life?.pause(fault.forMs);
      case "slow":
        return void this.#machine(fault.machine).life?.slow(fault.forMs, fault.byMs);
      case "clock-jump":
        return void this.#machine(fault.machine).life?.jump(fault.ms);
      case "wrong-clock": {
        const { skew } = this.#machine(fault.machine);
        skew.wallMs += fault.ms;
        return () => {
          skew.wallMs -= fault.ms;
        };
      }
      case "cut-off":
        return network.cut(ways(fault.way, (place) => place === fault.machine));
      case "cut-from-nats": {
        const nats = `${regionOf(fault.machine)}-nats`;
        const out = (from: string, to: string) => from === fault.machine && to === nats;
        const into = (from: string, to: string) => out(to, from);
        return network.cut(
          (from, to) => (fault.way !== "in" && out(from, to)) || (fault.way !== "out" && into(from, to)),
        );
      }
      case "nats-node-cut-off":
        return cutOffNatsNode(this.#world, this.#region(regionOf(fault.machine)), fault);
      case "regions-apart": {
        const inside = (place: string) => regionOf(place) === fault.region;
        const cut = ways(fault.way, inside);
        return network.cut((from, to) => inside(from) !== inside(to) && cut(from, to));
      }
      case "link-cut": {
        const cut = ways(fault.way, (place) => regionOf(place) === fault.region);
        return network.cut((from, to) => cut(from, to) && [from, to].some((it) => regionOf(it) === fault.other));
      }
      case "power-loss":
        return void this.#machine(fault.machine).losePower(fault.forMs);
      case "blackout":
        for (const server of this.#region(fault.region).servers) server.losePower(fault.forMs);
        return undefined;
      case "wipe":
        return void this.#region(fault.region).wipe(fault.forMs, fault.keepsNodes);
      case "restore":
        return undefined;
      case "bad-tasks": {
        const { flaws } = this.#region(fault.region);
        flaws.push(fault.flaw);
        return () => flaws.splice(flaws.indexOf(fault.flaw), 1);
      }
      case "disk-loss": {
        const server = this.#server(fault.machine);
        return void server.losePower(fault.forMs, mayLoseDisk(server.region));
      }
      case "bad-disk": {
        const { disk } = this.#server(fault.machine);
        disk.failsWith = fault.failsWith;
        return () => {
          disk.failsWith = undefined;
        };
      }
      case "slow-disk": {
        const { disk } = this.#server(fault.machine);
        disk.slowMs = [fault.leastMs ?? 0, fault.byMs];
        return () => {
          disk.slowMs = [0, 0];
        };
      }
      case "lost-responses":
        return this.#world.loseResponses(fault);
      case "bad-network":
        return network.disturb(fault);
      case "leader-change": {
        const { logs } = this.#region(fault.region);
        const elect = logs.fault({ stalled: true, keptByNext: fault.kept });
        return () => {
          const knowsAll = logs.lag(fault.lag);
          elect();
          this.#world.kernel.after(NEW_LEADER_MS, "the leader knows all", knowsAll);
        };
      }
      case "log-loss": {
        const region = this.#region(fault.region);
        const comeBack = region.logs.fault({ down: true });
        return () => {
          const lost = this.#isHealing
            ? undefined
            : loseLog(region, fault, this.#backups.get(fault), (holders) => this.#mayBeAsked(fault, holders));
          this.#world.addTrace(`the log of ${region.name} is back, without ${lost ?? "any loss"}`);
          comeBack();
        };
      }
      case "bad-log":
        return this.#region(fault.region).logs.fault(fault);
    }
  }

  #named(name: string): string {
    const region = this.#world.regions.find((it) => name === `${it.name}-${LEADER}`);
    if (region === undefined) return name;
    const holder = region.witness.state.lease?.Holder ?? "";
    return (
      region.servers.find((server) => holder === `${server.name}.${region.name}`)?.name ?? `${region.name}-server0`
    );
  }

  /**
   * Whether `holders`, the servers that have the records that the log is about to lose, will be free of other faults
   * until all servers have noticed the loss. A lagging server detects the loss only by querying them.
   */
  #mayBeAsked(loss: Fault, holders: readonly ServerMachine[]): boolean {
    const { nowMs } = this.#world.kernel;
    const names = holders.map(({ name }) => name);
    // The queries use the bus, so lost gRPC responses do not affect them.
    const concerns = (fault: Fault) =>
      "machine" in fault
        ? fault.machine.endsWith(LEADER) || names.includes(fault.machine)
        : fault.kind !== "lost-responses";
    const disturbs = (fault: Fault) =>
      fault !== loss && fault.atMs + fault.forMs + AFTERMATH_MS > nowMs && fault.atMs < nowMs + SETTLES_MS;
    return (
      holders.every(({ serves, life }) => serves && life?.isPaused === false) &&
      !this.#faults.some((fault) => concerns(fault) && disturbs(fault))
    );
  }

  #region(name: string): Region {
    const region = this.#world.regions.find((it) => it.name === name);
    if (region === undefined) throw new Error(`no region ${name}`);
    return region;
  }

  #server(name: string): ServerMachine {
    const machine = this.#machine(name);
    if (!(machine instanceof ServerMachine)) throw new Error(`${name} is no server`);
    return machine;
  }

  #machine(name: string): Machine {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`no machine ${name}`);
    return machine;
  }
}

function ways(way: "out" | "in" | "both", inside: (place: string) => boolean) {
  return (from: string, to: string) =>
    (way !== "in" && inside(from) && !inside(to)) || (way !== "out" && inside(to) && !inside(from));
}

export function describeFault({ kind, atMs, forMs, ...rest }: Fault): string {
  const details = Object.entries(rest).map(
    ([name, value]) => `${name}=${typeof value === "number" ? Math.round(value * 100) / 100 : value}`,
  );
  return `fault: ${kind} for ${forMs} ms ${details.join(" ")}`;
}

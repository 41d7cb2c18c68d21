// Runs one region's read replica of another region, and checks it (the `copy` check).

import { ReadReplica } from "@steppe/federation";
import { createServerClient } from "@steppe/rpc";
import { Life } from "../kernel/life.ts";
import { serverConfig, UNPACKED } from "./machine.ts";
import type { Region, World } from "./world.ts";

const LOOK_MS = 100;

export class Follower {
  readonly life: Life;
  /** The last virtual time at which the read replica lagged more than half a second behind its region. */
  behindAtMs = 0;
  readonly #world: World;
  readonly #followed: Region;
  readonly #copy: ReadReplica;
  /**
   * The highest index that any server of the followed region had applied and persisted, at each of the last five polls,
   * oldest first.
   */
  readonly #served: number[] = [0, 0, 0, 0, 0];
  #index = 0;

  constructor(world: World, home: Region, followed: Region) {
    const name = `${home.name}-follower`;
    const { kernel } = world;
    this.#world = world;
    this.#followed = followed;
    this.life = new Life({
      name,
      kernel,
      random: world.random.child(name),
      logger: world.logger(name),
      skew: { wallMs: 0, rate: 1 },
    });
    const { clock, random, logger } = this.life;
    const addresses = followed.servers.map(({ address }) => address);
    const { federation } = createServerClient(() => addresses, followed.name, world.grpc.channels(this.life));
    const config = serverConfig({ name, region: home, world });
    this.#copy = new ReadReplica({
      config,
      region: followed.name,
      federation,
      compression: UNPACKED,
      clock,
      random,
      logger,
    });
    this.life.post(kernel.nowMs, "begins", () => void this.#copy.run(new AbortController().signal));
    this.#look();
  }

  /** Checks that the read replica has caught up. Called once the run has settled. */
  judge(): void {
    if (this.#world.kernel.nowMs - this.behindAtMs < 1000) this.#fail(`stays behind, at ${this.#index}`);
  }

  #look(): void {
    const { witness } = this.#followed;
    const { kernel } = this.#world;
    const state = this.#copy.serving?.replica.state;
    const index = state?.index ?? 0;
    if (index < this.#index) this.#fail(`went back from ${this.#index} to ${index}`);
    if (index > witness.lastServed) this.#fail(`shows ${index}; no server has kept more than ${witness.lastServed}`);
    if (state !== undefined) witness.compare(this.life, index, state.digest.value);
    if (index < (this.#served.shift() ?? 0)) this.behindAtMs = kernel.nowMs;
    this.#served.push(witness.lastServed);
    this.#index = index;
    kernel.after(LOOK_MS, `${this.life.name} is looked at`, () => this.#look());
  }

  #fail(text: string): void {
    this.#world.fail("copy", `the copy of ${this.#followed.name} ${text}`);
  }
}

/**
 * Gives each of the first two regions a read replica of the other. Read replicas are fed from the log entries on a
 * server's disk, so none start unless the servers keep such journals.
 */
export function startFollowers(world: World): Follower[] {
  const [one, other] = world.regions;
  if (one === undefined || other === undefined || world.options.server.durability !== "journal") return [];
  return [new Follower(world, one, other), new Follower(world, other, one)];
}

// The features of an allocation, in the order in which they run. A new feature is a file in this folder and a line here.
import type { FenceDeps } from "../../fence/allocation-fence.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import { type DiskDeps, diskHook } from "./disk.ts";
import { HealthHook } from "./health.ts";
import { InterruptedHook } from "./interrupted.ts";
import { LeaseHook } from "./lease.ts";
import { type NetworkDeps, NetworkHook } from "./network.ts";
import { previousHook } from "./previous.ts";
import { RoomHook } from "./room.ts";
import { runLimitHook } from "./run-limit.ts";
import { type ServicesDeps, ServicesHook } from "./services.ts";
import { unseenHook } from "./unseen.ts";

export type HookDeps = FenceDeps & DiskDeps & NetworkDeps & ServicesDeps;
export type Hooks = ReturnType<typeof createHooks>;

export function createHooks(alloc: Allocation, deps: HookDeps) {
  const lease = new LeaseHook(alloc, deps);
  const network = new NetworkHook(alloc, deps);
  const services = new ServicesHook(alloc, network, deps);
  return {
    lease,
    previous: previousHook(alloc, deps.reads, deps.clock),
    room: new RoomHook(alloc, deps),
    disk: diskHook(alloc, deps),
    network,
    services,
    health: new HealthHook(alloc, lease, services, deps.clock),
    runLimit: runLimitHook(alloc, deps.clock),
    interrupted: new InterruptedHook(),
    unseen: unseenHook(alloc),
  } satisfies Record<string, AllocHook>;
}

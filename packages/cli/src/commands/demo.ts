import { constants } from "node:os";
import { command } from "../command.ts";
import { demonstrateFailover } from "./demo/failover.ts";

export const demo = command({
  usage: "demo",
  description: `Demonstrate regional failover. Starts three regions on this machine (us, eu, ap), runs an HTTP service in them, and
  sends it requests. Then crashes eu: allocations and traffic move to the other regions, and move back when eu restarts.
  Takes about 30 seconds and cleans up afterwards. For a cluster that keeps running, use "steppe cluster up".`,
  flags: {},
  maxNames: 0,
  async run() {
    // Exit explicitly: the cluster is stopped by an exit handler, which does not run if a signal kills this process.
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      process.once(signal, () => {
        process.stderr.write("Interrupted: removing the cluster\n");
        process.exit(128 + constants.signals[signal]);
      });
    }
    const begun = performance.now();
    await demonstrateFailover((line) => {
      process.stdout.write(`${((performance.now() - begun) / 1000).toFixed(2).padStart(7)} s  ${line}\n`);
    });
    return 0;
  },
});

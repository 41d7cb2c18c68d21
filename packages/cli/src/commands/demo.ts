import { demo as runDemo } from "@steppe/cluster";
import { command } from "../command.ts";

export const demo = command({
  usage: "demo",
  description: `Starts three regions on this machine (us, eu, ap), runs an HTTP service in them, and keeps requesting it.
  Then eu crashes: work and traffic move to the others, and return when eu does. Takes about half a minute, and leaves
  nothing behind. To go on with such a cluster: steppe cluster up.`,
  flags: {},
  maxNames: 0,
  async run() {
    // Processes of its own end with this one only when it ends by itself.
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));
    const begun = performance.now();
    await runDemo((line) => {
      process.stdout.write(`${((performance.now() - begun) / 1000).toFixed(2).padStart(7)} s  ${line}\n`);
    });
    return 0;
  },
});

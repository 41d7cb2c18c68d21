import { existsSync } from "node:fs";
import {
  describeResult,
  planScenario,
  prepareReport,
  readScenario,
  secretsOf,
  temporaryReportFolder,
  unstartedResult,
  writeReport,
} from "@steppe/chaos";
import { command } from "../../command.ts";
import { UsageError } from "../../command-line.ts";
import { chooseCluster } from "./choose-cluster.ts";
import { FLAGS, withFlags } from "./flags.ts";
import { EXIT_CODES, interruption, log, logWarnings } from "./process.ts";

export const run = command({
  usage: "chaos run [options] [SCENARIO]",
  description: `Test that a service survives faults: run its jobs or Compose file, wait until the probes pass, then inject faults.
  SCENARIO is a scenario file. Flags override its options, and add to its jobs, probes and faults. Its workload
  blocks check the data of the service. It uses the running cluster, or else starts a temporary one with the cluster options.

    steppe chaos run -compose compose.yaml -probe http://127.0.0.1:8080/ -fault 'partition eu'
    steppe chaos run -job shop.nomad.hcl -probe service:shop/health -fault 'crash eu' -max-outage 5s
    steppe chaos run -job shop.nomad.hcl -probe service:shop/ -probe-from us -fault 'partition eu'
    steppe chaos run -job shop.nomad.hcl -probe service:shop/ -seed 7 -duration 5m
    steppe chaos run scenario.hcl

  Exit codes: 0 passed; 3 an expectation was violated; 1 the test could not run; 130 interrupted.`,
  flags: FLAGS,
  async run({ flags, names: [file, extra], args }) {
    if (args.length === 0) throw new UsageError("expected a scenario file, or -job or -compose with -probe and -fault");
    if (file !== undefined && !existsSync(file) && flags.fault.some((it) => !it.includes(" "))) {
      throw new UsageError("the value of -fault must be quoted: -fault 'crash eu'");
    }
    if (extra !== undefined) throw new UsageError(`unexpected argument ${JSON.stringify(extra)}`);
    const plan = await planScenario(withFlags(file === undefined ? {} : await readScenario(file), flags));
    const runOnCluster = await chooseCluster(plan, flags, log);
    const report = flags.report ?? (await temporaryReportFolder());
    const secrets = await secretsOf(plan);
    await prepareReport(report, plan, secrets);
    logWarnings();
    const signal = interruption();
    const result = await runOnCluster({ report, signal, onProgress: log }).catch(async (error: unknown) => {
      const unstarted = unstartedResult(plan, error, signal);
      return { ...(await writeReport(unstarted, report, { secrets })), report };
    });
    if (flags.json) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
    (flags.json || result.verdict === "error" ? process.stderr : process.stdout).write(`\n${describeResult(result)}\n`);
    return result.verdict === "interrupted" ? signal.reason : EXIT_CODES[result.verdict];
  },
});

// The time and memory of checking a history against each data model. Run as a program, it measures one case.
import { execFileSync } from "node:child_process";
import { checkModel, type ModelName, type Operation } from "../../packages/checkers/src/index.ts";
import {
  type RegisterLoad,
  registerHistory,
  withFlipFlop,
  withStaleRead,
} from "../../packages/checkers/src/testing/histories.ts";
import { ended, ok } from "../../packages/checkers/src/testing/operations.ts";
import { transactionHistory } from "../../packages/checkers/src/testing/transactions.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import { figure, type Scenario, type Table } from "./scenario.ts";

const SMALL = 100_000;
const LARGE = 1_000_000;

interface Case {
  readonly name: string;
  readonly model: ModelName;
  history(operations: number, isViolated: boolean): Operation[];
}

type Cost = Readonly<Record<"ms" | "mb", number>>;

const FOREIGN = { clients: 10, unknownShare: 0.02, acknowledgesMismatches: true };

const CASES: readonly Case[] = [
  { name: "set", model: "set", history: setHistory },
  { name: "exclusive", model: "exclusive", history: exclusiveHistory },
  registerCase("unique values, 50 clients", { clients: 50, unknownShare: 0.1 }, (it) => withStaleRead(it, 1_000)),
  registerCase("5 values, 10 clients", { ...FOREIGN, values: 5 }, withFlipFlop),
  registerCase("100 values, 10 clients", { ...FOREIGN, values: 100 }, withFlipFlop),
  { name: "list-append", model: "list-append", history: listHistory },
];

export const checkers: Scenario = {
  name: "checkers",
  summary: "time and memory of checking 100,000 and 1,000,000 operations against each data model",
  async run() {
    const rows: Table["rows"] = [];
    for (const { name } of CASES.filter((it) => it.name.includes(process.env.BENCH_CASE ?? ""))) {
      for (const status of ["held", "violated"]) {
        const small = await rounds(ROUNDS, async () => inOwnProcess(name, status, SMALL));
        const large = await rounds(ROUNDS, async () => inOwnProcess(name, status, LARGE));
        const ratios = [large.ms.median / small.ms.median, large.mb.median / small.mb.median].map(figure);
        rows.push([name, status, small.ms, small.mb, large.ms, large.mb, ratios.join("; ")]);
      }
    }
    const columns = ["history", "verdict", "100,000: ms", "peak MB", "1,000,000: ms", "peak MB", "ratio of ms; of MB"];
    return [{ title: "Checkers: CPU time of the check, and peak memory of the process", columns, rows }];
  },
};

function inOwnProcess(name: string, status: string, operations: number): Cost {
  const args = [import.meta.filename, name, status, String(operations)];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" }));
}

function measure(name: string | undefined, status: string | undefined, operations: number): Cost {
  const { model, history } = CASES.find((it) => it.name === name) as Case;
  const input = history(operations, status === "violated");
  const before = process.cpuUsage();
  const options = { isolation: "strict-serializable", timeoutMs: 150_000, now: () => performance.now() } as const;
  const judgement = checkModel(model, input, options);
  const { user, system } = process.cpuUsage(before);
  if (judgement.status !== status) throw new Error(`${name} is ${judgement.status}: ${judgement.observed}`);
  return { ms: (user + system) / 1_000, mb: process.resourceUsage().maxRSS / 1_024 };
}

function registerCase(
  name: string,
  load: Omit<RegisterLoad, "operations">,
  violate: (history: Operation[]) => Operation[],
): Case {
  const history = (operations: number, isViolated: boolean): Operation[] => {
    const correct = registerHistory({ ...load, operations });
    return isViolated ? violate(correct) : correct;
  };
  return { name: `register, ${name}`, model: "register", history };
}

/** Writes, a tenth of them unknown, and three final reads. A violated one loses one value in a hundred. */
function setHistory(operations: number, isViolated: boolean): Operation[] {
  const values = Array.from({ length: operations - 3 }, (_, n) => `v${n}`);
  const writes = values.map((value, n) => ended(n % 10 === 0 ? "unknown" : "ok", n, n + 9, { op: "write", value }));
  const kept = values.filter((_, n) => n % 20 !== 0 && !(isViolated && n % 100 === 1));
  return [
    ...writes,
    ...[10, 11, 12].map((n) => ok(operations + n, operations + 20, { op: "read", final: true }, kept)),
  ];
}

/** Five instances that hand over every 100 rounds. In a violated one, each keeps the role for five rounds too long. */
function exclusiveHistory(operations: number, isViolated: boolean): Operation[] {
  return Array.from({ length: operations }, (_, n) => {
    const [round, instance] = [Math.floor(n / 5), n % 5];
    const holds = [round, isViolated ? round - 5 : round].some((it) => Math.floor(it / 100) % 5 === instance);
    return ok(round * 100, round * 100 + 10, { op: "read", instance: `i${instance}` }, holds);
  });
}

/** A violated one comes from a database with snapshot isolation, and so has write skews throughout. */
function listHistory(transactions: number, isViolated: boolean): Operation[] {
  return transactionHistory({
    transactions,
    clients: 10,
    keys: 10,
    database: isViolated ? "snapshot" : "serializable",
  });
}

if (import.meta.main) console.log(JSON.stringify(measure(process.argv[2], process.argv[3], Number(process.argv[4]))));

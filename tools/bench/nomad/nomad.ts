// Steppe beside Nomad: the same files and the same load for each in turn, so that the machine drops out of the ratio.
import { agentFrom, NOMAD_VERSION, needNomad } from "../../../test/nomad-parity/systems.ts";
import { needWrk } from "../live/wrk.ts";
import { figure, median, type Scenario, type Table } from "../scenario.ts";
import { CONNECTIONS, STAGES, type Stage } from "./cases.ts";
import { commandOf } from "./commit.ts";
import { FLOORS, measureFloors } from "./floor.ts";
import { NOMAD, Region, STEPPE, type System } from "./region.ts";

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 3);
/** Rows whose title matches are measured, with those that come of the same measurement. */
const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
/** A commit that takes Nomad's place, to tell a regression from a difference between machines. */
const COMMIT = process.env.BENCH_AGAINST;
/** Or Steppe with this value of `server.durability` does. */
const DURABILITY = process.env.BENCH_DURABILITY;
const OTHER: System = otherSystem();

function otherSystem(): System {
  if (COMMIT) return { ...STEPPE, name: COMMIT, launch: (file) => agentFrom(commandOf(COMMIT), file) };
  return DURABILITY ? { ...STEPPE, name: DURABILITY, hcl: `server { durability = "${DURABILITY}" }` } : NOMAD;
}

export const nomad: Scenario = {
  name: "nomad",
  summary: `in turns with Nomad ${NOMAD_VERSION}, the commit BENCH_AGAINST or the setting BENCH_DURABILITY, one server and three; BENCH_CASE (a regular expression) chooses rows`,
  async run() {
    if (OTHER === NOMAD) needNomad();
    needWrk();
    const tables = [await sideBySide(), await floors()].filter(({ rows }) => rows.length > 0);
    if (tables.length === 0) throw new Error(`no row matches BENCH_CASE=${WANTED.source}`);
    return tables;
  },
};

async function sideBySide(): Promise<Table> {
  const rows: Table["rows"] = [];
  for (const { name, prepare, cases: all } of STAGES) {
    const titled = all.map((it) => ({ ...it, rows: it.rows.map((row) => `${name}: ${row}`) }));
    const cases = titled.filter((it) => it.rows.some((row) => WANTED.test(row)));
    if (cases.length > 0) rows.push(...(await compare({ name, prepare, cases })));
  }
  const title = `Steppe beside ${OTHER.name}; ${CONNECTIONS} connections unless one client is named`;
  return {
    title,
    columns: ["what", OTHER === NOMAD ? `Nomad ${NOMAD_VERSION}` : OTHER.name, "Steppe", `Steppe ÷ ${OTHER.name}`],
    rows,
  };
}

async function compare(stage: Stage): Promise<Table["rows"]> {
  const turns: (readonly [number[], number[]])[] = [];
  for (let round = 1; round <= ROUNDS; round++) {
    console.error(`${stage.name}, round ${round} of ${ROUNDS}`);
    turns.push([await figuresOf(OTHER, stage), await figuresOf(STEPPE, stage)]);
  }
  return stage.cases
    .flatMap(({ rows }) => rows)
    .map((row, n) => {
      const pairs = turns.map(([theirs, ours]) => [theirs[n] ?? Number.NaN, ours[n] ?? Number.NaN] as const);
      return [
        row,
        median(pairs.map(([a]) => a)),
        median(pairs.map(([, b]) => b)),
        median(pairs.map(([a, b]) => b / a)),
      ];
    });
}

async function figuresOf(system: System, { prepare, cases }: Stage): Promise<number[]> {
  await using region = new Region(system);
  await prepare(region);
  const all: number[] = [];
  for (const { rows, measure } of cases) {
    const figures = await measure(region);
    for (const [n, value] of figures.entries()) console.error(`  ${system.name}, ${rows[n]}: ${figure(value)}`);
    all.push(...figures);
  }
  return all;
}

async function floors(): Promise<Table> {
  const wanted = FLOORS.filter(({ row }) => WANTED.test(row));
  const turns: number[][] = [];
  while (wanted.length > 0 && turns.length < ROUNDS) {
    console.error(`floors, round ${turns.length + 1} of ${ROUNDS}`);
    turns.push(await measureFloors(wanted));
  }
  const rows = wanted.map(({ row }, n) => [row, median(turns.map((rates) => rates[n] ?? Number.NaN))]);
  return { title: "fastify, NATS and grpc-js alone, under the same loads", columns: ["what", "requests/s"], rows };
}

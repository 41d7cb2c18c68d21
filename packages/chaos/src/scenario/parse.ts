import { dirname, parse, resolve } from "node:path";
import {
  type Body,
  BodyReader,
  decodeHcl,
  EMPTY_SCOPE,
  errorAt,
  evaluate,
  formatPlace,
  parseHcl,
} from "@steppe/jobspec";
import { didYouMean } from "@steppe/model/did-you-mean";
import { type Fields, readFields } from "../schema/field-types.ts";
import type {
  Check,
  ClusterShape,
  CustomFault,
  JobSource,
  Probe,
  Scenario,
  Step,
  Workload,
} from "../schema/scenario.ts";
import { FIELDS } from "./fields.ts";

const BLOCKS = ["cluster", "job", "probe", "workload", "step", "fault", "check", "expect"] as const;

const COMMAND_VARIABLES = [
  ...["ADDR", "ADDRS", "HOST", "PORT", "REGION", "VALUE", "EXPECTED", "STEPS", "PROXY"].map((name) => `STEPPE_${name}`),
  "NOMAD_ADDR",
  "NOMAD_TOKEN",
];
/** Each command variable evaluates to its own reference, so that the shell expands it when the command runs. */
const SCOPE = { ...EMPTY_SCOPE, variables: new Map(COMMAND_VARIABLES.map((name) => [name, `\${${name}}`])) };

type BlockType = (typeof BLOCKS)[number];

/** Paths in the file are relative to its directory. Throws with the file, line and column of what is wrong. */
export function parseScenario(text: string, filename: string): Scenario {
  // A heredoc keeps its line ends, and to a shell a carriage return is part of the last word.
  const body = parseHcl(text.replace(/\r\r?\n/g, "\n"), filename);
  const path = (name: string): string => resolve(dirname(filename), name);
  const withDir = <T extends { dir?: string }>(it: T): T => ({ ...it, dir: path(it.dir ?? ".") });
  const ofCommand = <T extends Probe | Step | Check>(it: T): T => (it.command === undefined ? it : withDir(it));
  const cluster: ClusterShape = readSingle(body, "cluster");
  return {
    name: parse(filename).name,
    ...readOptions(body, FIELDS.scenario, BLOCKS),
    cluster: { ...cluster, ...(cluster.compose !== undefined && { compose: [cluster.compose].flat().map(path) }) },
    expect: readSingle(body, "expect"),
    jobs: readBlocks<JobSource>(body, "job").map((job) => ({
      ...job,
      ...(job.file !== undefined && { file: path(job.file) }),
      ...(job.varFiles !== undefined && { varFiles: job.varFiles.map(path) }),
    })),
    probes: readBlocks<Probe>(body, "probe").map(ofCommand),
    workloads: readBlocks<Workload>(body, "workload").map(withDir),
    steps: readBlocks<Step>(body, "step").map(ofCommand),
    faults: readBlocks<CustomFault>(body, "fault").map(withDir),
    checks: readBlocks<Check>(body, "check").map(ofCommand),
  };
}

/** The names of the variables that a job file declares. */
export function declaredVariables(bytes: Uint8Array, filename: string): string[] {
  const reader = new BodyReader(parseHcl(decodeHcl(bytes, filename), filename));
  return [
    ...reader.blocks("variable", 1).flatMap(({ labels }) => labels),
    ...reader.blocks("variables").flatMap(({ body }) => [...body.attributes.keys()]),
  ];
}

/** The names that a file of variables assigns to. */
export function assignedVariables(bytes: Uint8Array, filename: string): string[] {
  return [...parseHcl(decodeHcl(bytes, filename), filename).attributes.keys()];
}

function readBlocks<T>(file: Body, type: BlockType): T[] {
  const isNamed = type === "probe" || type === "workload" || type === "fault";
  const unnamed = file.blocks.find((it) => isNamed && it.type === type && it.labels.length === 0);
  if (unnamed !== undefined) throw errorAt(unnamed.at, `a ${type} block requires a name: ${type} "shop" { … }`);
  return new BodyReader(file).blocks(type, isNamed ? 1 : 0).map(({ labels: [name], body, at }) => {
    return { ...(name !== undefined && { name }), ...readOptions(body, FIELDS[type]), origin: formatPlace(at) } as T;
  });
}

function readSingle(file: Body, type: BlockType): object {
  const [first, second] = new BodyReader(file).blocks(type);
  if (second !== undefined) throw errorAt(second.at, `only one "${type}" block is allowed`);
  return first === undefined ? {} : readOptions(first.body, FIELDS[type]);
}

function readOptions(body: Body, fields: Fields, blocks: readonly string[] = []): object {
  const reader = new BodyReader(body);
  const known = [...Object.keys(fields), ...blocks];
  const unknown = reader.names().find(({ name }) => !known.includes(name));
  if (unknown !== undefined)
    throw errorAt(
      unknown.at,
      `unknown key "${unknown.name}": expected one of ${known.join(", ")}${didYouMean(unknown.name, known)}`,
    );
  const written = (name: string): unknown => {
    const attribute = reader.attribute(name);
    // The parser gives large whole numbers, such as a year in nanoseconds, as bigints, which JSON cannot hold.
    const plain = (_: string, value: unknown): unknown => (typeof value === "bigint" ? Number(value) : value);
    return attribute && JSON.parse(JSON.stringify(evaluate(attribute.value, SCOPE), plain));
  };
  return readFields(fields, written, (name, problem) =>
    errorAt((reader.attribute(name) ?? body).at, `${name} ${problem}`),
  );
}

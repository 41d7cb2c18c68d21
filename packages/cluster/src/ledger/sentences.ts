// Every sentence that a report can print. Each row of the tables below returns its sentence if the observations support
// it, and otherwise false. Scripts match these sentences, so keep their wording; only `describeBriefly` is for people alone.

import { cannotSchedule } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { isComposeContainer, shortName } from "../faults/compose-services.ts";
import { OPERATIONS, type Operation } from "../faults/operations.ts";
import { formatOperation } from "../faults/read-operation.ts";
import type { AllocationChanges } from "./allocations.ts";
import type { Effect } from "./observe.ts";
import { NO_RESPONSE, type Reachability, type Unreachable } from "./reachability.ts";
import type { LedgerSummary } from "./summary.ts";

/** What was observed after a fault was injected or undone, for the report that `steppe cluster` prints. */
export interface Observations extends Reachability {
  readonly effects: readonly Effect[];
  readonly running: readonly AllocationChanges[];
  /** The names of your own containers, joined to the cluster or run by Compose, that the fault hit. */
  readonly containers: readonly string[];
  /** The names of your own containers that the operation brought back from a crash, stop or freeze. */
  readonly restoredContainers: readonly string[];
  /** IDs of the jobs that have failover enabled. */
  readonly failoverJobs: readonly string[];
  /** Nodes that should have become ready after a recovery, but did not. */
  readonly unreadyNodes: readonly string[];
  /** Counts of the writes acknowledged since the cluster was created, and of those that were lost or doubled. */
  readonly ledger: LedgerSummary;
}

export interface Facts extends Observations {
  readonly operation: Operation;
  /** For `undo`: what its fault had done. */
  readonly undone?: Operation | undefined;
  /** By the ID of a server: the active faults that cut a link between it and its region's log. */
  readonly cuts?: ReadonlyMap<string, readonly Operation[]>;
}

type Table<Subject> = Readonly<Record<string, (subject: Subject) => string | false>>;

const NOTABLE_GAP_MS = 300;
/** Follows "writes" in the sentences, because a report must not seem to vouch for the user's own data. */
const OWN = "to Steppe's own state";

const OPERATION: Table<Facts> = {
  done: (facts) => !isHealed(facts) && OPERATIONS[facts.operation.kind].describe(facts.operation),
  healed: (facts) => isHealed(facts) && "Removed all network and API faults. All regions can reach each other.",
  undone: ({ undone }) => undone !== undefined && `The fault was \`${formatOperation(undone)}\`.`,
  sparesTasks: ({ operation: { kind } }) =>
    OPERATIONS[kind].counterpart !== undefined &&
    `Tasks are not affected: \`${kind}\` acts only on Steppe's own connections. Use \`${OPERATIONS[kind].counterpart}\` to include them.`,
  apiFault: ({ operation }) =>
    OPERATIONS[operation.kind].scope === "requests" &&
    "The test writes below bypass this fault: it affects only your own clients.",
};

const SERVERS: Table<Effect> = {
  newLeader: ({ region, leader, formerLeader }) =>
    leader !== undefined &&
    leader !== formerLeader &&
    `The leader of ${region} is now ${leader}${formerLeader === undefined ? "" : ` (was ${formerLeader})`}.`,
  noLeader: (it) => it.isWritable && it.leader === undefined && `No working leader was found in ${it.region}.`,
  silentServers: ({ isWritable, silentServers }) =>
    isWritable && silentServers.length > 0 && `No write ${OWN} was acknowledged by ${silentServers.join(" or ")}.`,
};

interface SilentServer {
  readonly id: string;
  readonly region: string;
  readonly cuts: readonly Operation[];
}

const SILENT: Table<SilentServer> = {
  cutFromLog: ({ id, region, cuts }) =>
    cuts.length > 0 &&
    `${id} is running, but takes no writes: it is cut off from the log of ${region} by ${cuts.map((it) => `\`${formatOperation(it)}\``).join(" and ")}.`,
  notServing: ({ id, cuts }) => cuts.length === 0 && `${id} is running, but its test writes failed or got no response.`,
};

const REGION: Table<Effect> = {
  denied: (it) => it.isDenied && `${it.region} could not be observed: access control rejected the test writes.`,
  unwritable: ({ region, isWritable, isDenied, refusal }) =>
    !isWritable &&
    !isDenied &&
    `${region} is not accepting writes ${OWN}${refusal === undefined ? "" : ` (${refusal})`}.`,
  uninterrupted: (it) =>
    hadNoOutage(it) && it.longestGapMs < NOTABLE_GAP_MS && `${it.region} accepted writes ${OWN} throughout.`,
  delayed: (it) =>
    hadNoOutage(it) &&
    it.longestGapMs >= NOTABLE_GAP_MS &&
    `${it.region} accepted writes ${OWN} throughout. The longest gap between acknowledgements was ${seconds(it.longestGapMs)}.`,
  interrupted: ({ region, isWritable, wasWritable, longestPauseMs: ms }) =>
    isWritable && wasWritable && ms > 0 && `${region} was unavailable for writes ${OWN} for ${seconds(ms)}.`,
  recovered: (it) =>
    it.isWritable &&
    !it.wasWritable &&
    `${it.region} accepted writes ${OWN} again after ${seconds(it.longestPauseMs)}.`,
  unscheduled: ({ region: Region, scheduling }) =>
    cannotSchedule({ Region, Problem: scheduling?.problem ?? "", Remedy: scheduling?.remedy ?? "" })?.trim() ?? false,
  schedulingPaused: ({ region, scheduling: it }) =>
    it?.isScheduling === true &&
    it.wasScheduling &&
    it.longestPauseMs > 0 &&
    `${region} could not schedule for ${seconds(it.longestPauseMs)}.`,
  schedulingResumed: ({ region, scheduling: it }) =>
    it?.isScheduling === true &&
    !it.wasScheduling &&
    `${region} could schedule again after ${seconds(it.longestPauseMs)}.`,
};

const ALL_REGIONS: Table<readonly Effect[]> = {
  keptScheduling: (effects) => {
    const regions = effects.filter(keptScheduling);
    return regions.length > 0 && `${namesOf(regions)} could schedule throughout.`;
  },
};

const ROUTE: Table<Unreachable> = {
  errorResponse: ({ from, to, answer }) => answer !== NO_RESPONSE && `${to} is unreachable from ${from}: ${answer}.`,
  noResponse: ({ from, to, answer }) =>
    answer === NO_RESPONSE && `${to} is unreachable from ${from}: requests got no response.`,
};

const NODE: Table<string> = {
  unreadyNode: (id) => `${id} is running, but its region does not list it as ready.`,
};

const LEDGER: Table<LedgerSummary> = {
  nothingLost: ({ acknowledged, lost, unchecked }) =>
    acknowledged > 0 && lost + unchecked === 0 && `Lost: none of ${writes(acknowledged)}.`,
  lost: ({ acknowledged, lost }) => lost > 0 && `Lost: ${lost} of ${writes(acknowledged)}.`,
  doubled: ({ acknowledged, doubled }) => doubled > 0 && `Doubled: ${doubled} of ${writes(acknowledged)}.`,
  unchecked: ({ acknowledged, unchecked, confirmed }) =>
    unchecked > 0 && `Unchecked: ${unchecked} of ${writes(acknowledged)}; ${confirmed} confirmed.`,
};

const ALL_TASKS: Table<readonly AllocationChanges[]> = {
  allRanOn: (regions) => {
    const total = regions.reduce((sum, { ranOn }) => sum + ranOn, 0);
    const subject = total === 1 ? "The only allocation" : `All ${total} allocations`;
    return total > 0 && regions.every((it) => it.ranOn === it.before) && `${subject} kept running.`;
  },
};

const TASKS: Table<AllocationChanges> = {
  unlisted: (it) =>
    (it.before === undefined || it.after === undefined) && `The tasks in ${it.region} could not be listed.`,
  ended: (it) => tasksOf(it, it.ended, "stopped."),
  restarted: (it) => tasksOf(it, it.restarted, "were restarted."),
  frozen: (it) => tasksOf(it, it.frozen, "are frozen."),
  thawed: (it) => tasksOf(it, it.thawed, "resumed."),
  someRanOn: (it) => it.ranOn !== it.before && tasksOf(it, it.ranOn - it.unattended, "kept running."),
  unattended: (it) =>
    tasksOf(it, it.unattended, "kept running without their node agent. Use `crash` or `freeze` to affect tasks too."),
  started: (it) => tasksOf(it, it.started, "started."),
};

const CONTAINERS: Table<Facts> = {
  composeHit: (it) => containersAre("Compose", ofCompose(it.containers), stateUnder(it.operation)),
  containersHit: (it) => containersAre("joined", notOfCompose(it.containers), stateUnder(it.operation)),
  composeRestored: (it) => containersAre("Compose", ofCompose(it.restoredContainers), "running again"),
  containersRestored: (it) => containersAre("joined", notOfCompose(it.restoredContainers), "running again"),
};

const FAILOVER: Table<readonly string[]> = {
  failover: (jobs) => {
    const subject = jobs.length === 1 ? `Job ${JSON.stringify(jobs[0])} has` : `${jobs.length} jobs have`;
    return jobs.length > 0 && `${subject} failover enabled, so allocations may move after this report.`;
  },
};

const TABLES = [
  OPERATION,
  SERVERS,
  SILENT,
  REGION,
  ALL_REGIONS,
  ROUTE,
  NODE,
  LEDGER,
  ALL_TASKS,
  TASKS,
  CONTAINERS,
  FAILOVER,
];
export const SENTENCES: readonly string[] = TABLES.flatMap(Object.keys);

export interface Sentence {
  readonly name: string;
  readonly text: string;
}

/**
 * The most findings (descriptions of lost, doubled or unchecked writes) in a report's text. Its JSON has all of them.
 */
const FINDINGS_MAX = 10;

/** The sentences that say that something did not change. They come last. */
const UNCHANGED = ["allRanOn", "someRanOn", "uninterrupted", "delayed", "keptScheduling", "nothingLost"];

/** The sentences for which the brief report has other words. */
const SAID_OTHERWISE = ["undone", "silentServers", "nothingLost"];

/** Leaves out whether the `omitted` regions accepted writes and scheduled. */
export function sentencesOf(facts: Facts, omitted: readonly Effect[] = []): Sentence[] {
  const effects = facts.effects.filter((it) => !omitted.includes(it));
  const silent = facts.effects.flatMap(({ region, isWritable, silentServers }) =>
    isWritable ? silentServers.map((id) => ({ id, region, cuts: facts.cuts?.get(id) ?? [] })) : [],
  );
  const sentences = [
    ...render(OPERATION, [facts]),
    ...render(ALL_TASKS, [facts.running]),
    ...render(TASKS, facts.running),
    ...render(CONTAINERS, [facts]),
    ...render(FAILOVER, [facts.failoverJobs]),
    ...render(SERVERS, facts.effects),
    ...render(SILENT, silent),
    ...render(REGION, effects),
    ...render(ALL_REGIONS, [effects]),
    ...render(ROUTE, joinSources([...facts.unreachable, ...facts.partlyUnreachable])),
    ...render(NODE, facts.unreadyNodes),
    ...ledgerSentences(facts.ledger),
  ];
  return sentences.sort((a, b) => Number(UNCHANGED.includes(a.name)) - Number(UNCHANGED.includes(b.name)));
}

export function describeReport(facts: Facts): string[] {
  return sentencesOf(facts).map(({ text }) => text);
}

/**
 * The report for a terminal. The regions that the operation did not disturb share one line, and only the last line says
 * whose writes were tested.
 */
export function describeBriefly(facts: Facts): string[] {
  const calm = facts.effects.filter((it) => hadNoOutage(it) && keptScheduling(it));
  const sentences = sentencesOf(facts, calm);
  const lines = sentences.flatMap(({ name, text }) =>
    SAID_OTHERWISE.includes(name) ? [] : text.replace(` ${OWN}`, ""),
  );
  const { undone } = facts;
  if (undone !== undefined) lines[0] &&= `${lines[0].slice(0, -1)}: ${formatOperation(undone)}.`;
  // "Partitioned" would contradict the next line, which advises `partition`.
  if (OPERATIONS[facts.operation.kind].counterpart !== undefined)
    lines[0] &&= lines[0].replace(/^Partitioned (\S+)/, "Cut $1 off");
  return [
    ...lines,
    ...(calm.length > 0 ? [`${namesOf(calm)} kept accepting writes and scheduling.`] : []),
    ...(sentences.some(({ name }) => name === "nothingLost")
      ? [`No write ${OWN} was lost (${facts.ledger.acknowledged} checked, including the reports' test writes).`]
      : []),
  ];
}

/** The lines of a fault report that say whether acknowledged writes were lost, doubled or left unchecked. */
export function describeLedger(summary: LedgerSummary): string[] {
  return ledgerSentences(summary).map(({ text }) => text);
}

/** The message of a failed assertion. Keep its wording, which users' tests match. */
export function describeFailure(summary: LedgerSummary): string {
  const counts = render(LEDGER, [summary]).map(({ text }) => text.replace(` ${OWN}`, ""));
  return [counts.join(" "), ...describeLedger(summary)].join("\n");
}

function ledgerSentences(summary: LedgerSummary): Sentence[] {
  const findings = summary.findings.slice(0, FINDINGS_MAX).map(({ text }) => ({ name: "finding", text }));
  return [...render(LEDGER, [summary]), ...findings];
}

function render<Subject>(table: Table<Subject>, subjects: readonly Subject[]): Sentence[] {
  return subjects.flatMap((subject) =>
    Object.entries(table).flatMap(([name, row]) => {
      const text = row(subject);
      return text === false ? [] : [{ name, text }];
    }),
  );
}

function hadNoOutage({ isWritable, wasWritable, longestPauseMs }: Effect): boolean {
  return isWritable && wasWritable && longestPauseMs === 0;
}

function keptScheduling({ scheduling: it }: Effect): boolean {
  return it?.isScheduling === true && it.wasScheduling && it.longestPauseMs === 0;
}

function namesOf(effects: readonly Effect[]): string {
  return new Intl.ListFormat("en-GB").format(effects.map(({ region }) => region));
}

function isHealed({ operation, effects, unreachable, partlyUnreachable }: Facts): boolean {
  const isConnected = unreachable.length + partlyUnreachable.length === 0;
  const healsLinks = OPERATIONS[operation.kind].undoes?.includes("links") ?? false;
  return healsLinks && isConnected && effects.every(({ isWritable }) => isWritable);
}

/** Merges the routes that have the same destination and error, by joining their `from` names. */
function joinSources(routes: readonly Unreachable[]): Unreachable[] {
  const joined = new Map<string, Unreachable>();
  for (const route of routes) {
    const key = `${route.to} ${route.answer}`;
    const known = joined.get(key);
    joined.set(key, known === undefined ? route : { ...route, from: `${known.from} and ${route.from}` });
  }
  return [...joined.values()];
}

function tasksOf({ region }: AllocationChanges, count: number, change: string): string | false {
  return count > 0 && `The tasks of ${counted(count, "allocation")} in ${region} ${change}`;
}

function writes(count: number): string {
  return `${counted(count, "acknowledged write")} ${OWN}`;
}

function ofCompose(names: readonly string[]): string[] {
  return names.filter(isComposeContainer).map(shortName);
}

function notOfCompose(names: readonly string[]): string[] {
  return names.filter((it) => !isComposeContainer(it));
}

function stateUnder({ kind }: Operation): string {
  const { outage, stopsServices } = OPERATIONS[kind];
  return stopsServices ? "stopped" : (outage?.replace("crashed", "down") ?? "under this fault");
}

function containersAre(origin: string, names: readonly string[], state: string): string | false {
  const [noun, verb] = names.length === 1 ? ["container", "is"] : ["containers", "are"];
  return names.length > 0 && `The ${origin} ${noun} ${new Intl.ListFormat("en").format(names)} ${verb} ${state}.`;
}

function seconds(ms: number): string {
  return `${Math.max(0.1, ms / 1000).toFixed(1)} s`;
}

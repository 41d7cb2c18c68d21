import { Evaluation, SpanQuery, TaskGroup, TaskState } from "@steppe/proto";
import { createRandom } from "@steppe/runtime";
import { createStepClock } from "@steppe/runtime/internal";
import { expect, test, vi } from "vitest";
import { SteppeError } from "../errors.ts";
import { silentLogger } from "../machine/clock.ts";
import { LINES_BURST, LINES_PER_SECOND } from "./span-log.ts";
import { SPANS_MAX } from "./span-store.ts";
import { allocationSpans, contextOfEvaluation } from "./state-spans.ts";
import { formatTraceparent, parseTraceparent } from "./traceparent.ts";
import { Tracer } from "./tracer.ts";

const [TRACE, SPAN] = ["4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"];
const STEP = { name: "commit", waiting: "the log" };
const JOB = { Namespace: "default", JobID: "web" };

test.each([
  [`00-${TRACE}-${SPAN}-01`, true],
  [`00-${TRACE}-${SPAN}-00`, false],
  [`00-${TRACE}-${SPAN}-03`, true],
  [`01-${TRACE}-${SPAN}-02-more`, false],
])("%s is a traceparent", (text, Sampled) => {
  expect(parseTraceparent(text)).toEqual({ TraceID: TRACE, ID: SPAN, Sampled });
});

test.each([
  "",
  `00-${TRACE}-${SPAN}-01-more`,
  `ff-${TRACE}-${SPAN}-01`,
  `00-${TRACE.toUpperCase()}-${SPAN}-01`,
  `00-${"0".repeat(32)}-${SPAN}-01`,
  `00-${TRACE}-${"0".repeat(16)}-01`,
  `00-${TRACE}-${SPAN}-01\n`,
  `01-${TRACE}-${SPAN}-011`,
])("%j is not", (text) => {
  expect(parseTraceparent(text)).toBeUndefined();
});

function setUp() {
  const clock = createStepClock();
  const info = vi.fn();
  const logger = { ...silentLogger, info };
  return { clock, info, tracer: new Tracer({ region: "eu", process: "a", clock, random: createRandom(), logger }) };
}

test("a span waits until it ends, and keeps an error's code but not its message", async () => {
  const { clock, info, tracer } = setUp();
  await clock.advance(3);
  const span = tracer.start(STEP, undefined, JOB);
  expect(parseTraceparent(formatTraceparent(span))).toMatchObject({ TraceID: span.TraceID, Sampled: true });
  const work = () => clock.after(7).then(() => Promise.reject(new SteppeError("invalid", "secret")));
  const ended = expect(tracer.endAfter(span, work)).rejects.toThrow("secret");
  const find = () => tracer.find(SpanQuery.create({ TraceID: span.TraceID }));
  await clock.advance(5);
  expect(find()).toMatchObject([{ Waiting: "the log", Duration: 5e6 }]);
  expect(find()[0]).not.toHaveProperty("startedMs");
  expect(span.Duration).toBe(0);
  await clock.advance(5);
  await ended;
  expect(find()).toMatchObject([{ Waiting: "", Duration: 7e6, Error: "invalid" }]);
  expect(JSON.stringify(info.mock.calls)).not.toContain("secret");
});

test("under load, the oldest spans are forgotten, and the log counts the lines that it skips", async () => {
  const { clock, info, tracer } = setUp();
  const write = () => {
    const span = tracer.start(STEP, undefined, JOB);
    tracer.end(span);
    return SpanQuery.create({ TraceID: span.TraceID });
  };
  const queries = Array.from({ length: SPANS_MAX + 1 }, write);
  expect(queries.slice(0, 2).map((it) => tracer.find(it).length)).toEqual([0, 1]);
  expect(tracer.find(SpanQuery.create(JOB))).toMatchObject([{ TraceID: queries.at(-1)?.TraceID }]);
  expect(info).toHaveBeenCalledTimes(LINES_BURST);
  await clock.advance(1000);
  for (let n = 0; n < 100; n++) write();
  expect(info).toHaveBeenCalledTimes(LINES_BURST + LINES_PER_SECOND);
  expect(info.mock.calls[LINES_BURST]?.[0].skippedLines).toBe(SPANS_MAX + 1 - LINES_BURST);
});

test.each([
  ["pending", undefined, ["10 its node"]],
  ["lost", undefined, ["8 lost"]],
  ["running", ["running", "Received", "Task Setup", "Started", "Restarting", "Started"], ["3", "2"]],
  [
    "pending",
    ["pending", "Received", "Driver Failure", "Restarting"],
    ["10 its tasks", '9 its start, after "Driver Failure"'],
  ],
  ["failed", ["dead", "Received", "Driver Failure", "Not Restarting"], ["3 Driver Failure", "2 Driver Failure"]],
  ["complete", ["dead", "Received", "Killed"], ["2 stopped", "1 stopped"]],
  ["running", ["running", "Restarting", "Started"], ["0"]],
])("the spans of a %s allocation whose task is %j", (ClientStatus, task, expected) => {
  const [State = "", ...types] = task ?? [];
  const state = TaskState.create({ State, Events: types.map((Type, at) => ({ Type, Time: at + 1 })) });
  const TaskStates = task ? { main: state, cleanup: TaskState.create({ State: "pending" }) } : {};
  const group = TaskGroup.create({ Tasks: [{ Name: "main" }, { Name: "cleanup", Lifecycle: { Hook: "poststop" } }] });
  const ID = crypto.randomUUID();
  const allocation = { ...JOB, ID, EvalID: "", Name: "web[0]", ClientStatus, CreateTime: 0, ModifyTime: 8, TaskStates };
  const parent = contextOfEvaluation(Evaluation.create({ ID: crypto.randomUUID() }));
  const spans = allocationSpans(allocation, { parent, group, region: "eu", node: "n" }, 10);
  expect(spans.map((it) => `${it.Duration} ${it.Waiting}${it.Error}`.trim())).toEqual(expected);
  expect(new Set(spans.map((it) => it.ID)).size).toBe(spans.length);
});

test.each([
  ["ahead", 1000, 8],
  ["behind", -1000, 3],
])("an allocation lasts as long as the log allows, if its node's clock is %s", (_, offset, duration) => {
  const Events = [
    { Type: "Received", Time: offset },
    { Type: "Started", Time: offset + 3 },
  ];
  const TaskStates = { main: TaskState.create({ State: "running", Events }) };
  const allocation = {
    ...JOB,
    ID: crypto.randomUUID(),
    EvalID: "",
    Name: "web[0]",
    ClientStatus: "running",
    CreateTime: 0,
    ModifyTime: 8,
    TaskStates,
  };
  const placement = {
    parent: { TraceID: TRACE, ID: SPAN, Sampled: true },
    group: TaskGroup.create({ Tasks: [{ Name: "main" }] }),
    region: "eu",
    node: "n",
  };
  expect(allocationSpans(allocation, placement, 10).map((it) => it.Duration)).toEqual([duration, 3]);
});

import { useSignal } from "@preact/signals";
import type { ExplainedTrace, Reason, Span, TraceStep } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { to, toJob } from "../address.ts";
import type { Loaded } from "../api/use-loaded.ts";
import { inRegion, merged } from "../api/use-reasons.ts";
import { listed } from "../listed.ts";
import { jobOfTrace } from "../trace-job.ts";
import { type Fold, layOut, rowsOf, SHOWN } from "../waterfall.ts";
import { Facts } from "./facts.tsx";
import { IdLink } from "./id-link.tsx";
import { Problem } from "./problem.tsx";
import { Reasons } from "./reasons.tsx";
import { Table } from "./table.tsx";
import { Ago, durationText } from "./times.tsx";

/** How many more steps of a fold one click shows. */
const MORE = 100;

interface WaterfallProps {
  readonly trace: Loaded<ExplainedTrace>;
  readonly title: string;
  /** The step that the page is about. */
  readonly current?: Span | undefined;
  readonly withJob?: boolean;
}

/** The steps of a write, each with its region, process and duration, and where the write waits now. */
export function Waterfall({ trace, title, ...rest }: WaterfallProps) {
  const { spans = [], missing = [], reasons = new Map<string, Reason[]>() } = trace.value ?? {};
  const all = merged(spans.flatMap(({ ID, Region }) => inRegion(Region, reasons.get(ID) ?? [])));
  return (
    <>
      <Reasons reasons={all} withRegions />
      <section class="card waterfall" aria-labelledby="waterfall">
        <h2 id="waterfall">{title}</h2>
        <Problem of={trace} what="the trace" />
        {missing.length > 0 && (
          <p class="problem" role="status">
            This trace may be incomplete: {missing.length === 1 ? "region" : "regions"} {listed(missing)} did not
            answer.
          </p>
        )}
        {trace.value && spans.length === 0 && <p class="faint">No trace found. Traces are kept for a limited time.</p>}
        {spans[0] && <Steps key={spans[0].TraceID} first={spans[0]} spans={spans} reasons={reasons} {...rest} />}
      </section>
    </>
  );
}

interface StepsProps extends Pick<WaterfallProps, "current" | "withJob"> {
  readonly first: Span;
  readonly reasons: ExplainedTrace["reasons"];
  readonly spans: readonly Span[];
}

function Steps({ first: { TraceID, StartTime }, spans, reasons, current, withJob = false }: StepsProps) {
  const limits = useSignal<ReadonlyMap<string, number>>(new Map());
  const unfold = (key: string) => {
    limits.value = new Map(limits.value).set(key, (limits.value.get(key) ?? SHOWN) + MORE);
  };
  const showsAll = useSignal(false);
  const showAll = () => {
    showsAll.value = true;
  };
  const { roots, length, clockNotes, spent, hidden } = layOut(spans, showsAll.value, current);
  const waits = waitsOf(spans);
  const failed = spans.filter((it) => it.Error !== "").length;
  const job = withJob ? jobOfTrace(spans) : undefined;
  return (
    <>
      <Facts
        of={{
          "Trace ID": (
            <a href={to(["traces", TraceID])}>
              <code>{TraceID}</code>
            </a>
          ),
          Job: job && <a href={toJob(job)}>{job.id}</a>,
          Started: <Ago ns={StartTime} />,
          [waits.length > 0 ? "Duration so far" : "Duration"]: spanText(length),
          Failed: failed > 0 ? <span class="bad">{counted(failed, "step")}</span> : undefined,
        }}
      />
      {waits.length > 0 && (
        <ul class="notice notes" aria-label="Where it waits">
          {waits.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
      <Table heads={["Step", "Region", "Process", ">Duration", "Timeline"]}>
        {rowsOf(roots, limits.value, current).map((row) =>
          "span" in row ? (
            <Row
              key={row.span.ID}
              step={row}
              reasons={reasons.get(row.span.ID) ?? []}
              length={length}
              isCurrent={row.span === current}
            />
          ) : (
            <Folded key={row.key} fold={row} unfold={() => unfold(row.key)} />
          ),
        )}
      </Table>
      {hidden > 0 && (
        <p>
          <button type="button" onClick={showAll}>
            Show {counted(hidden, "routine step")}
          </button>
        </p>
      )}
      <p>Time: {spent.map(([what, ns]) => `${spanText(ns)} ${what}`).join(", ")}.</p>
      {clockNotes.length > 0 && <p class="faint">{clockNotes.join(" ")}</p>}
    </>
  );
}

/** One sentence for each thing that is waited for. A step that has a waiting child only waits for that. */
function waitsOf(spans: readonly Span[]): string[] {
  const open = spans.filter(({ Waiting }) => Waiting !== "");
  const parents = new Set(open.map(({ ParentID }) => ParentID));
  const innermost = open.filter(({ ID }) => !parents.has(ID));
  const groups = Map.groupBy(innermost, ({ Name, Region, Waiting }) => `${Name} ${Region} ${Waiting}`);
  return [...groups.values()].map((alike) => {
    const [{ Name, Region, Waiting }] = alike as [Span];
    const subject = alike.length === 1 ? `The ${Name} step` : `Each of ${alike.length} ${Name} steps`;
    return `${subject} in ${Region} is waiting for ${Waiting}.`;
  });
}

interface RowProps {
  readonly step: TraceStep;
  readonly reasons: readonly Reason[];
  readonly length: number;
  readonly isCurrent: boolean;
}

function Row({ step: { span, start }, reasons, length, isCurrent }: RowProps) {
  const { Name, Detail, Region, Process, Duration, Waiting, Error: error, EvalID, AllocID } = span;
  const percent = (ns: number) => `${(100 * ns) / (length || 1)}%`;
  return (
    <tr aria-current={isCurrent || undefined} style={{ "--depth": span.Depth }}>
      <td>
        {Name} {Name === "evaluation" && <IdLink page="evaluations" id={EvalID} region={Region} />}
        {Name === "allocation" && <IdLink page="allocations" id={AllocID} region={Region} />}{" "}
        <span class="faint">{Detail}</span> {Waiting && <strong class="warn">waiting for {Waiting}</strong>}
        {error && <strong class="bad">failed: {error}</strong>}
        {reasons.map(({ text }) => (
          <div key={text} class="reason" title={text}>
            {text}
          </div>
        ))}
      </td>
      <td>{Region}</td>
      <td>{Process}</td>
      <td class="right">{spanText(Duration)}</td>
      <td>
        <div
          class="track"
          role="img"
          aria-label={`Starts after ${spanText(start)}`}
          title={`Starts after ${spanText(start)}`}
        >
          <div
            class={error ? "bad" : Waiting ? "warn" : "good"}
            style={{ left: percent(start), width: percent(Duration) }}
          />
        </div>
      </td>
    </tr>
  );
}

function Folded({ fold: { name, depth, count, failed, waiting }, unfold }: { fold: Fold; unfold: () => void }) {
  const states = [failed > 0 && `${failed} failed`, waiting > 0 && `${waiting} waiting`].filter(Boolean).join(", ");
  return (
    <tr style={{ "--depth": depth }}>
      <td colSpan={5}>
        {counted(count, `more ${name} step`)}
        {states && `: ${states}`}{" "}
        <button type="button" onClick={unfold}>
          Show {Math.min(count, MORE)} more
        </button>
      </td>
    </tr>
  );
}

function spanText(ns: number): string {
  const ms = ns / 1e6;
  if (ms < 999.5) return `${ms.toFixed(ms < 9.95 ? 1 : 0)}ms`;
  return ms < 59_950 ? `${(ms / 1000).toFixed(1)}s` : durationText(ms);
}

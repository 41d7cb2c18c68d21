import type { Evaluation as EvaluationFields } from "@steppe/api-client";
import { address, to, toJob } from "../address.ts";
import { eventTopic } from "../api/changes.ts";
import { readBody } from "../api/read.ts";
import { about } from "../api/regions.ts";
import { quietApi } from "../api/request.ts";
import { useElsewhere } from "../api/use-elsewhere.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { useUnplaced } from "../api/use-reasons.ts";
import { useTrace } from "../api/use-trace.ts";
import { filterOf } from "../filter.ts";
import { AllocationList } from "../parts/allocation-list.tsx";
import { Badge } from "../parts/badge.tsx";
import { Copied } from "../parts/copied.tsx";
import { Facts } from "../parts/facts.tsx";
import { IdLink } from "../parts/id-link.tsx";
import { Problem } from "../parts/problem.tsx";
import { Ago, At } from "../parts/times.tsx";
import { UnplacedGroups } from "../parts/waiting.tsx";
import { Waterfall } from "../parts/waterfall.tsx";

/** One evaluation: what caused it, which worker took it, and what it placed. */
export function Evaluation() {
  const { path, query } = address.value;
  const [, id = ""] = path;
  const region = query.get("region") || about.value.Region;
  const loaded = useLoaded(
    `evaluation ${region} ${id}`,
    (signal) => readBody("GET /v1/evaluation/{id}", { id, region, signal }),
    { region, topics: [eventTopic("Evaluation", id)] },
  );
  useElsewhere(loaded, async (everywhere) => {
    const [found] = await quietApi.call("GET /v1/evaluations", { ...everywhere, query: { prefix: id, per_page: 1 } });
    return found && to(["evaluations", found.ID], { region: found.Region });
  });
  const { value } = loaded;
  return (
    <>
      <div class="title">
        <h1>Evaluation {id.slice(0, 8)}</h1>
        {value && <Badge status={value.Status} />}
      </div>
      <Problem of={loaded} what="the evaluation" />
      <Copied region={region} />
      {value && <Overview region={region} evaluation={value} />}
    </>
  );
}

function Overview({ region, evaluation }: { readonly region: string; readonly evaluation: EvaluationFields }) {
  const { ID, JobID, Namespace: namespace, NodeID, Status, WaitUntil } = evaluation;
  const trace = useTrace({ of: "evaluation", id: ID, region, namespace }, JobID);
  const unplacedOf = useUnplaced(region, [evaluation]);
  const step = trace.value?.spans.find(({ Name, EvalID }) => Name === "evaluation" && EvalID === ID);
  const link = (id: string) => id && <IdLink page="evaluations" id={id} region={region} />;
  const notBeforeMs = Status === "pending" ? Date.parse(String(WaitUntil)) : 0;
  return (
    <>
      <section class="card" aria-label="Evaluation details">
        <Facts
          of={{
            ID: <code>{ID}</code>,
            Job: <a href={toJob({ region, namespace, id: JobID })}>{JobID}</a>,
            Region: region,
            Namespace: namespace,
            "Triggered by": evaluation.TriggeredBy,
            Node: NodeID && <IdLink page="clients" id={NodeID} region={region} />,
            Worker: step?.Process,
            Priority: evaluation.Priority,
            Created: <Ago ns={evaluation.CreateTime} />,
            "Not before": notBeforeMs > 0 ? <At ns={notBeforeMs * 1e6} /> : undefined,
            Description: evaluation.StatusDescription,
            "Previous evaluation": link(evaluation.PreviousEval),
            "Next evaluation": link(evaluation.NextEval),
            "Blocked evaluation": link(evaluation.BlockedEval),
          }}
        />
        <UnplacedGroups unplaced={unplacedOf(ID)} />
      </section>
      <Waterfall trace={trace} title="Trace" current={step} />
      <section class="card" aria-labelledby="allocations">
        <h2 id="allocations">Allocations</h2>
        <AllocationList
          region={region}
          namespace={namespace}
          filter={filterOf({ EvalID: ID })}
          topic={eventTopic("Allocation", JobID)}
        />
      </section>
    </>
  );
}

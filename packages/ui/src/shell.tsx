import type { ComponentType } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { address, to } from "./address.ts";
import { isLive } from "./api/changes.ts";
import { useControls } from "./api/faults.ts";
import { about } from "./api/regions.ts";
import { token } from "./api/request.ts";
import { useSchedulingProblems } from "./api/scheduling.ts";
import { Allocation } from "./pages/allocation.tsx";
import { Client } from "./pages/client.tsx";
import { Clients } from "./pages/clients.tsx";
import { ComposeContainerPage } from "./pages/compose.tsx";
import { Evaluation } from "./pages/evaluation.tsx";
import { Evaluations } from "./pages/evaluations.tsx";
import { Job } from "./pages/job.tsx";
import { Jobs } from "./pages/jobs.tsx";
import { Regions } from "./pages/regions.tsx";
import { Run } from "./pages/run.tsx";
import { Services } from "./pages/services.tsx";
import { Topology } from "./pages/topology.tsx";
import { Trace } from "./pages/trace.tsx";
import { Variables } from "./pages/variables.tsx";
import { ActiveFaults } from "./parts/active-faults.tsx";
import { Finder } from "./parts/finder.tsx";
import { SchedulingProblems } from "./parts/scheduling-problems.tsx";
import { TokenButton, TokenDialog } from "./parts/token-dialog.tsx";
import { restoreScroll } from "./scroll.ts";

interface Page {
  /** First part of its address. */
  readonly path: string;
  /** In the menu; without one it is reached by links. */
  readonly name?: string;
  readonly show: ComponentType;
}

function JobPages() {
  const [, name] = address.value.path;
  if (name === undefined) return <Jobs />;
  return name === "run" ? <Run /> : <Job key={name} />;
}

function ClientPages() {
  const [, id] = address.value.path;
  return id === undefined ? <Clients /> : <Client key={id} />;
}

function EvaluationPages() {
  const [, id] = address.value.path;
  return id === undefined ? <Evaluations /> : <Evaluation key={id} />;
}

const PAGES: readonly Page[] = [
  { path: "regions", name: "Regions", show: Regions },
  { path: "jobs", name: "Jobs", show: JobPages },
  { path: "allocations", show: Allocation },
  { path: "clients", name: "Nodes", show: ClientPages },
  { path: "topology", name: "Topology", show: Topology },
  { path: "evaluations", name: "Evaluations", show: EvaluationPages },
  { path: "traces", show: Trace },
  { path: "services", name: "Services", show: Services },
  { path: "compose", show: ComposeContainerPage },
  { path: "variables", name: "Variables", show: Variables },
];

export function Shell() {
  const [first = "regions"] = address.value.path;
  const page = PAGES.find(({ path }) => path === first);
  const main = useRef<HTMLElement>(null);
  const { path, query } = address.value;
  // A tab or a file of the same thing is no new page.
  const where = `${path.slice(0, 2).join("/")}${query.has("new") ? "?new" : ""}`;
  useEffect(() => {
    document.title = [path[1], page?.name, "Steppe"].filter(Boolean).join(" – ");
    // Who reads by ear or keyboard goes on with what is new.
    if (where !== "") main.current?.focus({ preventScroll: true });
    return restoreScroll();
  }, [where]);
  useControls();
  useSchedulingProblems();
  const Show = page?.show ?? NotFound;
  return (
    <>
      <header>
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <a class="brand" href={to(["regions"])}>
          <img src="./icon.svg" alt="" width="24" height="24" />
          Steppe
        </a>
        {about.value.Label !== null && <span class="label">{about.value.Label}</span>}
        <nav aria-label="Main">
          {PAGES.filter(({ name }) => name !== undefined).map(({ path, name }) => (
            <a key={path} href={to([path])} aria-current={path === first ? "page" : undefined}>
              {name}
            </a>
          ))}
        </nav>
        <Finder />
        <TokenButton />
        {isLive.value !== undefined && (
          <span class={`live ${isLive.value ? "good" : "off"}`} role="status">
            {isLive.value ? "live" : "reconnecting"}
          </span>
        )}
      </header>
      <main ref={main} tabIndex={-1}>
        <ActiveFaults withLink={first !== "regions"} />
        <SchedulingProblems />
        {/* Nothing that one token has read stays on the screen under another. */}
        <Show key={token.value} />
      </main>
      <TokenDialog />
    </>
  );
}

function NotFound() {
  return (
    <p class="problem">
      Page not found. <a href={to(["regions"])}>Go to Regions</a>
    </p>
  );
}

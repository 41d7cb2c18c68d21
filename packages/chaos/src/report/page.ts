// The report as one HTML file. It has no script, and its content security policy allows no request.
import { type ChaosResult, type LogFile, type Verdict, withoutIncidentals } from "../schema/result.ts";
import { type Details, detailsOf } from "./details.ts";
import { FILES } from "./folder.ts";
import { formatTime } from "./format.ts";
import { type Content, type Markup, markup } from "./markup.ts";
import { lostValues, mergedLog } from "./merged-log.ts";
import { STYLE } from "./style.ts";
import {
  damageTable,
  expectationTable,
  faultTable,
  folded,
  ledgerTables,
  outageTable,
  probeTable,
  STATUSES,
  workloadTable,
} from "./tables.ts";
import { renderTimeline } from "./timeline.ts";

const HEADLINES: Readonly<Record<Verdict, string>> = {
  passed: "✓ Passed",
  violated: "✗ Violated",
  error: "Could not run",
  interrupted: "Interrupted",
};

export function renderPage(result: ChaosResult, details: Details = detailsOf(result)): string {
  const { durationMs, probes, faults, ledger, logs } = result;
  const sections = [
    section(
      "Timeline",
      durationMs > 0 ? renderTimeline(result, details) : absent("The run ended before the test began."),
    ),
    section("Events and log lines", durationMs > 0 && mergedLog(result, details)),
    section("Lost values", lostValues(details)),
    section("Workloads", workloadTable(result)),
    section("Probes", probeTable(probes) ?? (!result.workloads && absent("No probe results were recorded."))),
    section("Outages", outageTable(result)),
    section("Faults", faultTable(faults) ?? absent("No fault was injected.")),
    section("Lost and changed files", damageTable(faults, "services")),
    section("Replay", result.scenario !== "" && replay(result.scenario)),
    section("Logs", logs.length > 0 ? logLinks(logs.filter((it) => !isOfSteppe(it))) : absent("No logs were saved.")),
    section(
      "Writes to Steppe's own state",
      ledger ? ledgerTables(ledger) : absent("Acknowledged writes were not checked."),
    ),
    section("Steppe's own lost and changed files", damageTable(faults, "steppe")),
    section("Logs of Steppe's own processes", logLinks(logs.filter(isOfSteppe))),
  ];
  return markup`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>${HEADLINES[result.verdict]}: ${result.name}</title>
<style>${STYLE}</style>
<main>${header(withoutIncidentals(result))}${sections}</main>
</html>
`.source;
}

function header(result: ChaosResult): Markup {
  const { verdict, error, seed, expectations } = result;
  const counts = STATUSES.flatMap((status) => {
    const { length } = expectations.filter((it) => it.status === status);
    return length > 0 ? [`${length} ${status}`] : [];
  });
  return markup`<header class="${verdict}">
<h1><strong>${HEADLINES[verdict]}</strong> ${result.name}</h1>
<p class="faint">${counts.length > 0 ? `Expectations: ${counts.join(", ")}` : "No expectation was checked"} ·
ran for ${formatTime(result.durationMs)} · started ${result.startedAt} · ${seed !== undefined && `seed ${seed} ·`}
<a href="${FILES.json}">JSON</a> · <a href="${FILES.junit}">JUnit XML</a>${result.workloads && markup` · <a href="${FILES.history}">history</a>`}</p>
${error !== undefined && markup`<pre>${error}</pre>`}
${expectationTable(result)}
${result.notes.map((note) => markup`<p class="note">${note}</p>`)}
</header>`;
}

function section(title: string, content: Content): Content {
  return content && markup`\n<section aria-label="${title}"><h2>${title}</h2>${content}</section>`;
}

function absent(sentence: string): Markup {
  return markup`<p class="faint">${sentence}</p>`;
}

function replay(scenario: string): Markup {
  return markup`<p>In the report's directory, run <code>steppe chaos run <a href="${FILES.scenario}">${FILES.scenario}</a></code></p>
${folded("The scenario", markup`<pre>${scenario}</pre>`)}`;
}

function isOfSteppe({ name }: LogFile): boolean {
  return /^[^/.]+\/(server|client|worker|nats)-\d+$/.test(name);
}

function logLinks(logs: readonly LogFile[]): Content {
  if (logs.length === 0) return undefined;
  return markup`<ul class="logs">${logs.map(({ name, path }) => markup`\n<li><a href="./${path}">${name}</a></li>`)}</ul>`;
}

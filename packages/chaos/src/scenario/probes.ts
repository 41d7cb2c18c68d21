import { statSync } from "node:fs";
import { resolve } from "node:path";
import { formatDuration } from "@steppe/cluster";
import { about, requireOne } from "../errors.ts";
import { checkFields, FIELDS } from "../schema/fields.ts";
import type { Probe, ProbeLimits } from "../schema/scenario.ts";

export interface PlannedProbe extends Probe {
  readonly name: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

const REQUEST_PACE = { intervalMs: 200, timeoutMs: 2_000 } as const;
/** Starting a process costs more than a request does. */
const COMMAND_PACE = { intervalMs: 500, timeoutMs: 5_000 } as const;

/** A probe as `-probe` takes it. */
function parseProbe(text: string): Probe {
  if (text.startsWith("service:")) return { service: text.slice("service:".length) };
  return /^\w+:\/\//.test(text) ? { url: text } : { command: text.replace(/^(cmd|command):/, "") };
}

/** `shop/health?full` is the service `shop` and the path `/health?full`. */
export function splitService(service: string): { readonly name: string; readonly path: string } {
  const [name = ""] = service.split(/[/?]/, 1);
  const { pathname, search } = new URL(`http://service${service.slice(name.length)}`);
  return { name, path: `${pathname}${search}` };
}

export function planProbe(given: string | Probe, limits: ProbeLimits): PlannedProbe {
  const probe = typeof given === "string" ? parseProbe(given) : given;
  const { url, service, command } = probe;
  const name = probe.name ?? url ?? command ?? (service === undefined ? "function" : `service:${service}`);
  return about(probe, `probe ${JSON.stringify(name)}`, () => {
    checkFields(FIELDS.probe, probe, ["name", "run"]);
    checkKind(probe);
    const pace = command === undefined ? REQUEST_PACE : COMMAND_PACE;
    const { maxLatencyMs = limits.maxLatencyMs ?? 0, intervalMs = pace.intervalMs } = probe;
    const { timeoutMs = Math.max(pace.timeoutMs, 2 * maxLatencyMs) } = probe;
    if (timeoutMs <= maxLatencyMs) {
      throw new Error(
        `its timeout (${formatDuration(timeoutMs)}) must be longer than its latency limit (${formatDuration(maxLatencyMs)})`,
      );
    }
    return { ...probe, name, intervalMs, timeoutMs, ...(command !== undefined && { dir: resolve(probe.dir ?? ".") }) };
  });
}

function checkKind({ url, service, command, run, namespace, dir, region }: Probe): void {
  requireOne("url, service and command", url, service, command, run);
  if (url !== undefined && !(/^https?:\/\//i.test(url) && URL.canParse(url)))
    throw new Error("not a valid http or https URL");
  if (service !== undefined && !/^[\w.-]+$/.test(splitService(service).name)) {
    throw new Error("service must have the form NAME/PATH, such as shop/health");
  }
  if (namespace !== undefined && service === undefined) throw new Error("namespace applies only to a service probe");
  if (region !== undefined && (service ?? command) === undefined)
    throw new Error("region applies only to a service or command probe");
  if (dir === undefined) return;
  if (command === undefined) throw new Error("dir applies only to a command probe");
  if (!statSync(dir, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`dir ${dir} is not a directory`);
}

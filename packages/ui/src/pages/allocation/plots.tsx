// CPU and memory as they are used, while one looks.
import type { HostStats, Usage } from "@steppe/api-client";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { api } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { Problem } from "../../parts/problem.tsx";

const EVERY_MS = 2000;
/** Four minutes. */
const KEPT = 120;

interface Sample {
  readonly second: number;
  /** Of one core; of a node, of all of them. */
  readonly cpu: number;
  readonly mib: number;
}

export function Plots({ of, id, region }: { of: "node" | "allocation"; id: string; region: string }) {
  const samples = useRef<readonly Sample[]>([]);
  const loaded = useLoaded(
    `usage ${region} ${id}`,
    async (signal) => {
      const usage =
        of === "node"
          ? await api.call("GET /v1/client/stats", { region, query: { node_id: id }, signal })
          : await api.call("GET /v1/client/allocation/{id}/stats", { id, region, signal });
      samples.current = [...samples.current, sampleOf(usage)].slice(-KEPT);
      return samples.current;
    },
    { everyMs: EVERY_MS },
  );
  const { value = [] } = loaded;
  const seconds = value.map(({ second }) => second);
  return (
    <section class="card" aria-labelledby="use">
      <h2 id="use">Resource usage</h2>
      {value.length === 0 && <Problem of={loaded} what="resource usage" />}
      <div class="beside">
        <Plot name="CPU" unit="%" seconds={seconds} values={value.map(({ cpu }) => cpu)} colour="--busy" />
        <Plot name="Memory" unit="MiB" seconds={seconds} values={value.map(({ mib }) => mib)} colour="--main" />
      </div>
    </section>
  );
}

function sampleOf({ ResourceUsage, CPU = [], Memory }: Partial<Usage & HostStats>): Sample {
  const { RSS = 0, Usage: used = 0 } = ResourceUsage?.MemoryStats ?? {};
  return {
    second: Date.now() / 1000,
    cpu: ResourceUsage?.CpuStats?.Percent ?? CPU.reduce((sum, it) => sum + it.TotalPercent, 0) / (CPU.length || 1),
    mib: (RSS || used || Memory?.Used || 0) / 1024 / 1024,
  };
}

interface PlotProps {
  readonly name: string;
  readonly unit: string;
  readonly seconds: readonly number[];
  readonly values: readonly number[];
  readonly colour: string;
}

const HEIGHT = 150;

function Plot({ name, unit, seconds, values, colour }: PlotProps) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const styles = getComputedStyle(element);
    const axis = { stroke: styles.color, grid: { stroke: "#8884", width: 1 }, ticks: { show: false } };
    const stroke = resolved(element, colour);
    const made = new uPlot(
      {
        width: element.clientWidth,
        height: HEIGHT,
        legend: { show: false },
        cursor: { y: false },
        scales: { y: { range: (_plot, _min, max) => [0, Math.max(max * 1.15, 1)] } },
        axes: [
          { ...axis, space: 90, size: 30, values: (_plot, splits) => splits.map(clock) },
          { ...axis, size: 55 },
        ],
        series: [
          {},
          { stroke, width: 2, fill: `color-mix(in srgb, ${stroke} 15%, transparent)`, points: { show: false } },
        ],
      },
      [[], []],
      element,
    );
    plot.current = made;
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData([[...seconds], [...values]]), [seconds, values]);
  const last = values.at(-1);
  return (
    <figure>
      <figcaption>
        {name} <strong>{last === undefined ? "…" : `${last < 10 ? last.toFixed(1) : Math.round(last)} ${unit}`}</strong>
      </figcaption>
      <div ref={place} class="plot" aria-hidden="true" />
    </figure>
  );
}

function clock(second: number): string {
  return new Date(second * 1000).toLocaleTimeString([], { hour12: false });
}

/** A canvas knows no variables, and none of the two colours that one may stand for. */
function resolved(element: HTMLElement, variable: string): string {
  const before = element.style.color;
  element.style.color = `var(${variable})`;
  const { color } = getComputedStyle(element);
  element.style.color = before;
  return color;
}

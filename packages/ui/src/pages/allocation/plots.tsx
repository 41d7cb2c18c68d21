// CPU and memory as they are used, while one looks.
import type { Allocation, Node } from "@steppe/api-client";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { api } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { Problem } from "../../parts/problem.tsx";

const EVERY_MS = 2000;
/** Four minutes. */
const KEPT = 120;
/** The time axis never spans less, so that its ticks differ from the first sample on. */
const SHORTEST_S = 60;
const MIB = 1024 * 1024;

interface Sample {
  readonly second: number;
  readonly mhz: number;
  readonly mib: number;
}

type Subject = { readonly allocation: Allocation } | { readonly node: Node };

export function Plots(props: Subject & { readonly region: string }) {
  const { region } = props;
  const samples = useRef<readonly Sample[]>([]);
  const loaded = useLoaded(
    `usage ${region} ${("node" in props ? props.node : props.allocation).ID}`,
    async (signal) => {
      const used = await usageOf(props, region, signal);
      const second = Date.now() / 1000;
      // A plot needs rising times, and the clock may have been set back.
      samples.current = [...samples.current.filter((it) => it.second < second), { second, ...used }].slice(-KEPT);
      return samples.current;
    },
    { everyMs: EVERY_MS },
  );
  // Old samples would pass for the present usage.
  const { value = [] } = loaded.error ? {} : loaded;
  const seconds = value.map(({ second }) => second);
  const { mhz, mib } = limitsOf(props);
  return (
    <section class="card" aria-labelledby="use">
      <h2 id="use">Resource usage</h2>
      <Problem of={loaded} what="resource usage" gone="The node no longer reports it." />
      {value.length > 0 && (
        <div class="beside">
          <Plot
            name="CPU"
            unit="MHz"
            seconds={seconds}
            values={value.map((it) => it.mhz)}
            limit={mhz}
            colour="--busy"
          />
          <Plot
            name="Memory"
            unit="MiB"
            seconds={seconds}
            values={value.map((it) => it.mib)}
            limit={mib}
            colour="--main"
          />
        </div>
      )}
    </section>
  );
}

async function usageOf(subject: Subject, region: string, signal: AbortSignal): Promise<Omit<Sample, "second">> {
  if ("node" in subject) {
    const host = await api.call("GET /v1/client/stats", { region, query: { node_id: subject.node.ID }, signal });
    return { mhz: host.CPUTicksConsumed, mib: host.Memory.Used / MIB };
  }
  const options = { id: subject.allocation.ID, region, signal };
  const { CpuStats, MemoryStats } = (await api.call("GET /v1/client/allocation/{id}/stats", options)).ResourceUsage;
  return { mhz: CpuStats?.TotalTicks ?? 0, mib: (MemoryStats?.RSS || MemoryStats?.Usage || 0) / MIB };
}

/** What a node has, or what an allocation's tasks were given. */
function limitsOf(subject: Subject): Omit<Sample, "second"> {
  if ("node" in subject) {
    const { Cpu, Memory } = subject.node.NodeResources ?? {};
    return { mhz: Cpu?.CpuShares ?? 0, mib: Memory?.MemoryMB ?? 0 };
  }
  const tasks = Object.values(subject.allocation.AllocatedResources?.Tasks ?? {});
  return {
    mhz: tasks.reduce((sum, { Cpu }) => sum + (Cpu?.CpuShares ?? 0), 0),
    mib: tasks.reduce((sum, { Memory }) => sum + (Memory?.MemoryMaxMB || Memory?.MemoryMB || 0), 0),
  };
}

interface PlotProps {
  readonly name: string;
  readonly unit: string;
  readonly seconds: readonly number[];
  readonly values: readonly number[];
  /** Drawn as a dashed line. */
  readonly limit: number;
  readonly colour: string;
}

const HEIGHT = 150;

function Plot({ name, unit, seconds, values, limit, colour }: PlotProps) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const styles = getComputedStyle(element);
    const axis = { stroke: styles.color, grid: { stroke: "#8884", width: 1 }, ticks: { show: false } };
    const stroke = resolved(element, colour);
    // A series would end at the last sample.
    const drawLimit = (it: uPlot) => {
      const { ctx, bbox } = it;
      const y = it.valToPos(limit, "y", true);
      ctx.save();
      ctx.strokeStyle = axis.stroke;
      ctx.lineWidth = devicePixelRatio;
      ctx.setLineDash([6 * devicePixelRatio]);
      ctx.stroke(new Path2D(`M ${bbox.left} ${y} h ${bbox.width}`));
      ctx.restore();
    };
    const made = new uPlot(
      {
        width: element.clientWidth,
        height: HEIGHT,
        legend: { show: false },
        cursor: { y: false },
        scales: {
          x: { range: ({ data: [seconds] }) => timeSpan(seconds) },
          y: { range: (_plot, _min, max) => [0, Math.max(max, limit, 1) * 1.1] },
        },
        axes: [
          { ...axis, space: 90, size: 30, values: (_plot, splits) => splits.map(clock) },
          { ...axis, size: 55 },
        ],
        series: [
          {},
          {
            stroke,
            width: 2,
            fill: `color-mix(in srgb, ${stroke} 15%, transparent)`,
            points: { show: (it) => it.data[0].length === 1 },
          },
        ],
        hooks: { draw: [drawLimit] },
      },
      [[...seconds], [...values]],
      element,
    );
    plot.current = made;
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [limit]);
  useEffect(() => plot.current?.setData([[...seconds], [...values]]), [seconds, values]);
  const last = values.at(-1) ?? 0;
  return (
    <figure>
      <figcaption>
        {name} <strong>{last < 10 ? last.toFixed(1) : Math.round(last)}</strong> of {limit} {unit}
      </figcaption>
      <div ref={place} class="plot" aria-hidden="true" />
    </figure>
  );
}

/** From the samples, because uPlot's own range around a single one is 1,000 days long. */
function timeSpan(seconds: ArrayLike<number>): [number, number] {
  const [first = 0, last = 0] = [seconds[0], seconds[seconds.length - 1]];
  return [first, Math.max(last, first + SHORTEST_S)];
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

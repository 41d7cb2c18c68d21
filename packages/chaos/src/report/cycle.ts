// A cycle of transactions as a small graph, beside its sentences. Anti-dependencies are dashed.
import type { Dependency } from "@steppe/checkers";
import { formatDependency } from "./format.ts";
import { type Markup, markup } from "./markup.ts";

const NODE_RADIUS = 16;
/** Room for the labels outside the ring. */
const MARGIN = 28;

export function renderCycle(cycle: readonly Dependency[]): Markup {
  const radius = Math.max(48, 13 * cycle.length);
  const [step, gap] = [(2 * Math.PI) / cycle.length, (NODE_RADIUS + 3) / radius];
  const at = (angle: number, distance = radius): [x: string, y: string] => [
    (-distance * Math.cos(angle)).toFixed(1),
    (-distance * Math.sin(angle)).toFixed(1),
  ];
  const shapes = cycle.map(({ from, type }, n) => {
    const [start, end] = [n * step, (n + 1) * step - gap];
    const [[x, y], [labelX, labelY]] = [at(start), at(start + step / 2, radius + 14)];
    const head = [at(end), at(end - 9 / radius, radius - 4), at(end - 9 / radius, radius + 4)].join(" ");
    return markup`<path class="${type}" d="M${at(start + gap).join()} A${radius},${radius} 0 0 1 ${at(end).join()}"/><polygon points="${head}"/><circle cx="${x}" cy="${y}" r="${NODE_RADIUS}"/><text x="${x}" y="${y}">${from}</text><text x="${labelX}" y="${labelY}">${type}</text>`;
  });
  const size = 2 * (radius + MARGIN);
  const box = `${-size / 2} ${-size / 2} ${size} ${size}`;
  const sentences = cycle.map((it) => markup`<li>${formatDependency(it)}</li>`);
  return markup`<div class="cycle"><svg role="img" aria-label="The cycle of dependencies" width="${size}" viewBox="${box}">${shapes}</svg><ul class="witnesses">${sentences}</ul></div>`;
}

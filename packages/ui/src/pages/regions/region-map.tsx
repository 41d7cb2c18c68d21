import { cluster, partitions } from "../../api/faults.ts";
import { lastSeen } from "../../api/regions.ts";
import { isIsolated } from "../../partitions.ts";
import { absenceOf } from "./absence.ts";
import { conditionsOf } from "./link-conditions.ts";

type Link = "up" | "down" | "unknown";

const [WIDTH, HEIGHT] = [460, 270];
const LINE_HEIGHT = 18;

/** Regions in a ring, and whether each two of them reach each other, as they say themselves. */
export function RegionMap({ names }: { readonly names: readonly string[] }) {
  // An odd number of places in a ring reaches further up than down.
  const low = names.length % 2 === 1 && names.length > 1 ? (1 - Math.cos(Math.PI / names.length)) / 2 : 0;
  const places = names.map((name, n) => {
    const angle = (n / names.length) * 2 * Math.PI - Math.PI / 2;
    const radius = names.length === 1 ? 0 : 1;
    return {
      name,
      x: WIDTH / 2 + radius * 150 * Math.cos(angle),
      y: HEIGHT / 2 + 100 * (low + radius * Math.sin(angle)),
    };
  });
  const links = places.flatMap((from, n) =>
    places.slice(n + 1).map((to) => {
      const state = linkOf(from.name, to.name);
      const conditions = cluster.value === undefined ? [] : conditionsOf(cluster.value, from.name, to.name);
      const labels = [...new Set([...(state === "up" ? [] : [WORDS[state]]), ...conditions.map(({ label }) => label)])];
      return { from, to, state, conditions, labels };
    }),
  );
  const words = links.map(({ from, to, state }) => `${from.name} and ${to.name}: ${WORDS[state]}`);
  return (
    <section class="card" aria-labelledby="links">
      <h2 id="links">Links between regions</h2>
      <svg class="map" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={words.join("; ")}>
        {links.map(({ from, to, state, labels }) => (
          <g key={`${from.name} ${to.name}`} class={state}>
            <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
            {labels.map((label, n) => (
              <text
                key={label}
                x={(from.x + to.x) / 2}
                y={(from.y + to.y) / 2 + 5 + (n - (labels.length - 1) / 2) * LINE_HEIGHT}
              >
                {label}
              </text>
            ))}
          </g>
        ))}
        {places.map(({ name, x, y }) => (
          <g key={name} class={placeClassOf(name)}>
            <circle cx={x} cy={y} r="30" />
            <text x={x} y={y + 5}>
              {name}
            </text>
          </g>
        ))}
      </svg>
      <ul class="in-effect" aria-label="Latencies and faults of the links">
        {links
          .filter(({ conditions }) => conditions.length > 0)
          .map(({ from, to, conditions }) => (
            <li key={`${from.name} ${to.name}`}>
              <strong>
                {from.name} and {to.name}
              </strong>
              {conditions.map(({ description }) => (
                <div key={description}>{description}</div>
              ))}
            </li>
          ))}
      </ul>
    </section>
  );
}

const WORDS: Readonly<Record<Link, string>> = { up: "connected", down: "unreachable", unknown: "unknown" };

/** One that does not answer says nothing; the other one's word counts alone. */
function linkOf(one: string, other: string): Link {
  const said = [reaches(one, other), reaches(other, one)];
  if (said.includes(false)) return "down";
  return said.includes(true) ? "up" : "unknown";
}

function reaches(from: string, to: string): boolean | undefined {
  const seen = lastSeen.value.get(from);
  return seen?.isCurrent && absenceOf(from) === undefined ? seen.summary.Regions?.includes(to) : undefined;
}

function placeClassOf(region: string): string {
  if (isIsolated(partitions.value, region)) return "place dark";
  const absence = absenceOf(region);
  if (absence === undefined) return "place";
  return absence === "unreachable" ? "place dark" : "place unknown";
}

// Finds the cycles of dependencies that an isolation level forbids. Whether one exists is decided in linear time, by the
// strongly connected components. Each component then yields the shortest cycle of its most severe kind.
import { groupBy } from "../judgement.ts";
import { FREE, type Graph, type Pattern, RW, WW } from "./graph.ts";

export interface Edge<Label> {
  readonly from: number;
  readonly to: number;
  readonly type: number;
  readonly label: Label;
}

/** Columns: ww, wr, rw, real time. Each kind includes the cycles of those before it. */
const PATTERNS = {
  G0: { next: [[0, -1, -1, 0]] },
  G1c: { next: [[0, 0, -1, 0]] },
  // The state counts the anti-dependencies.
  "G-single": {
    next: [
      [0, 0, 1, 0],
      [1, 1, -1, 1],
    ],
    isCounting: true,
  },
  // The state says whether the last edge was an anti-dependency. Snapshot isolation allows only cycles with two in a row.
  "G-nonadjacent": {
    next: [
      [0, 0, 1, 0],
      [0, 0, -1, 0],
    ],
  },
  G2: { next: [[0, 0, 0, 0]] },
} as const satisfies Record<string, Pattern>;

export type CycleKind = keyof typeof PATTERNS;

/** The edges that the search for shorter cycles may follow in all: about two seconds. A longer cycle is a proof too. */
const STEPS_MAX = 10_000_000;

/** One cycle for each strongly connected component that has a cycle of the kind `mildest` or of a more severe one. */
export function findCycles<Label>(graph: Graph<Label>, mildest: CycleKind): Edge<Label>[][] {
  const all = graph.components(PATTERNS[mildest === "G1c" ? mildest : "G2"]);
  const groups = groupBy(
    [...all.subarray(0, graph.transactions).keys()].filter((node) => all[node] !== 0),
    (node) => all[node],
  );
  const kinds = Object.keys(PATTERNS) as CycleKind[];
  const search = new Search(graph);
  return [...groups.values()].flatMap((nodes) => {
    for (const kind of kinds.slice(0, kinds.indexOf(mildest) + 1)) {
      const cycle = search.shortest(nodes, kind);
      if (cycle !== undefined) return [cycle];
    }
    return [];
  });
}

export function kindOf(cycle: readonly Edge<unknown>[]): CycleKind {
  const { length } = cycle.filter(({ type }) => type === RW);
  if (length === 0) return cycle.every(({ type, label }) => type === WW || label === undefined) ? "G0" : "G1c";
  if (length === 1) return "G-single";
  return cycle.some(({ type }, n) => type === RW && cycle.at(n - 1)?.type === RW) ? "G2" : "G-nonadjacent";
}

class Search<Label> {
  readonly #graph: Graph<Label>;
  readonly #components = new Map<CycleKind, Int32Array>();
  #steps = 0;

  constructor(graph: Graph<Label>) {
    this.#graph = graph;
  }

  /** `nodes` are in ascending order. Each is tried as the first of the cycle. */
  shortest(nodes: readonly number[], kind: CycleKind): Edge<Label>[] | undefined {
    const pattern: Pattern = PATTERNS[kind];
    const states = pattern.next.length;
    const components = this.#componentsOf(pattern.isCounting ? "G-nonadjacent" : kind);
    const isOnCycle = (node: number): boolean => components.subarray(node * states, (node + 1) * states).some(Boolean);
    const candidates = nodes.filter(isOnCycle);
    const members = new Set(pattern.isCounting ? candidates : []);
    let best: Edge<Label>[] | undefined;
    for (const node of candidates) {
      for (let start = node * states; start < node * states + (pattern.isCounting ? 1 : states); start++) {
        // No component tells whether a counting pattern has a cycle, so that search may be given up without one.
        if (best?.length === 2 || (this.#steps > STEPS_MAX && (best ?? pattern.isCounting))) return best;
        const isInScope = (position: number, target: number): boolean =>
          pattern.isCounting
            ? isOnCycle(target) && (target >= this.#graph.transactions || members.has(target))
            : components[start] !== 0 && components[position] === components[start];
        best = this.#searchFrom(start, pattern, isInScope, best?.length ?? Infinity) ?? best;
      }
    }
    return best;
  }

  /** Breadth first, for a cycle of fewer than `limit` transactions. Cycles through earlier nodes were found from those. */
  #searchFrom(
    start: number,
    pattern: Pattern,
    isInScope: (position: number, node: number) => boolean,
    limit: number,
  ): Edge<Label>[] | undefined {
    const graph = this.#graph;
    const nodeOf = (position: number): number => Math.floor(position / pattern.next.length);
    /** The position and the edge by which each position was reached. */
    const parents = new Map<number, readonly [number, number]>();
    for (let [level, length] = [[start], 1]; level.length > 0 && length < limit; length++) {
      const nextLevel: number[] = [];
      // A junction is no transaction, so it joins the level that is being read.
      for (const position of level) {
        for (let edge = graph.firstEdges[nodeOf(position)] ?? -1; edge >= 0; edge = graph.nextEdges[edge] ?? -1) {
          this.#steps++;
          const target = graph.follow(edge, position, pattern);
          const node = nodeOf(target);
          if (pattern.isCounting ? node === nodeOf(start) : target === start)
            return this.#cycleOf(nodeOf(start), [position, edge], parents);
          if (node <= nodeOf(start) || parents.has(target) || !isInScope(target, node)) continue;
          parents.set(target, [position, edge]);
          (node < graph.transactions ? nextLevel : level).push(target);
        }
      }
      level = nextLevel;
    }
    return undefined;
  }

  #cycleOf(
    first: number,
    last: readonly [number, number],
    parents: ReadonlyMap<number, readonly [number, number]>,
  ): Edge<Label>[] {
    const { targets, types, labels } = this.#graph;
    const edges: number[] = [];
    for (let step: typeof last | undefined = last; step !== undefined; step = parents.get(step[0])) edges.push(step[1]);
    const cycle: Edge<Label>[] = [];
    for (const edge of edges.reverse()) {
      const [type, to] = [types[edge] as number, targets[edge] as number];
      if (type === FREE) cycle.push({ ...(cycle.pop() as Edge<Label>), to });
      else cycle.push({ from: cycle.at(-1)?.to ?? first, to, type, label: labels[edge] as Label });
    }
    return cycle;
  }

  #componentsOf(kind: CycleKind): Int32Array {
    const components = this.#components.get(kind) ?? this.#graph.components(PATTERNS[kind]);
    this.#components.set(kind, components);
    return components;
  }
}

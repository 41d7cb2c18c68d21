// A directed graph with typed edges, in arrays of numbers, since a history may have millions of dependencies.
//
// Nodes below `transactions` are transactions. The others are junctions: a junction lets each of m transactions lead to
// each of n others with m + n edges. An edge into a junction has the type of that dependency, and edges out of a
// junction are FREE.

export const [WW, WR, RW, REAL_TIME, FREE] = [0, 1, 2, 3, 4];

/** A kind of cycle, as an automaton over the types of its edges. A FREE edge never changes the state. */
export interface Pattern {
  /** By state and type: the next state, or -1 if the edge may not follow. */
  readonly next: readonly (readonly number[])[];
  /** A cycle then starts in state 0 and ends in any. Otherwise it ends in the state in which it started. */
  readonly isCounting?: boolean;
}

export class Graph<Label> {
  readonly transactions: number;
  readonly targets: number[] = [];
  readonly types: number[] = [];
  readonly labels: Label[] = [];
  /** The edges of a node are a linked list, which ends with -1. */
  readonly firstEdges: number[];
  readonly nextEdges: number[] = [];

  constructor(transactions: number) {
    this.transactions = transactions;
    this.firstEdges = Array.from({ length: transactions }, () => -1);
  }

  addJunction(): number {
    return this.firstEdges.push(-1) - 1;
  }

  addEdge(from: number, to: number, type: number, label: Label): void {
    if (from === to) return;
    this.nextEdges.push(this.firstEdges[from] as number);
    this.firstEdges[from] = this.targets.push(to) - 1;
    this.types.push(type);
    this.labels.push(label);
  }

  /** A position is a node in a state: `node * states + state`. Returns where the edge leads from there, or -1. */
  follow(edge: number, position: number, { next }: Pattern): number {
    const [type, state] = [this.types[edge] as number, position % next.length];
    const after = type === FREE ? state : (next[state]?.[type] as number);
    return after < 0 ? -1 : (this.targets[edge] as number) * next.length + after;
  }

  /**
   * For each position, a number that it shares with its strongly connected component; 0 if it is on no cycle. This is
   * Tarjan's algorithm, with a stack of its own because a path may be as long as the history.
   */
  components(pattern: Pattern): Int32Array {
    const states = pattern.next.length;
    const size = this.firstEdges.length * states;
    const [components, order, low, cursor] = [0, 0, 0, 0].map(() => new Int32Array(size)) as Four<Int32Array>;
    const [path, open]: [number[], number[]] = [[], []];
    let visited = 0;
    const enter = (position: number): void => {
      order[position] = low[position] = ++visited;
      cursor[position] = this.firstEdges[Math.floor(position / states)] as number;
      path.push(position);
      open.push(position);
    };
    const lower = (position: number, to: number): void => {
      low[position] = Math.min(low[position] as number, to);
    };
    const leave = (position: number): void => {
      path.pop();
      const isRoot = low[position] === order[position];
      if (!isRoot) lower(path.at(-1) as number, low[position] as number);
      const members = isRoot ? open.splice(open.lastIndexOf(position)) : [];
      for (const member of members)
        [order[member], components[member]] = [CLOSED, members.length > 1 ? position + 1 : 0];
    };
    for (let root = 0; root < size; root++) {
      if (order[root] === 0) enter(root);
      for (let position = path.at(-1); position !== undefined; position = path.at(-1)) {
        const edge = cursor[position] as number;
        if (edge < 0) leave(position);
        else cursor[position] = this.nextEdges[edge] as number;
        const target = edge < 0 ? -1 : this.follow(edge, position, pattern);
        if (target >= 0 && order[target] === 0) enter(target);
        else if (target >= 0) lower(position, order[target] as number);
      }
    }
    return components;
  }
}

/** In place of the order of a position whose component is complete. It lowers nothing. */
const CLOSED = 2 ** 31 - 1;

type Four<T> = [T, T, T, T];

// A region drain, which the region's own servers carry out.
import { type Applied, type Context, type Family, TARGET, type Targeted } from "../declaration.ts";

/** Starts or ends the drain of a region. */
export type Drain = Targeted<"drain" | "undrain">;

const ON_REGION = { scope: "region", parameters: [{ ...TARGET, help: "The region to act on." }] } as const;

export const DRAINS: Family<Drain> = {
  drain: {
    ...ON_REGION,
    group: "Regions",
    summary: "Drain a region: move the allocations of jobs with failover to their other regions.",
    describe: ({ target }) => `Started draining ${target}.`,
    async apply({ setDraining, faults }, fault) {
      await setDraining(fault.operation.target, true);
      faults.add(fault);
    },
    fault: {
      effect: "drain",
      undo: async (context, fault) =>
        drainsLike(context, fault).length > 1 ? context.faults.remove(fault.id) : await undrain(context, fault),
    },
  },
  undrain: {
    ...ON_REGION,
    group: "Recovery",
    summary: "Stop draining a region.",
    describe: ({ target }) => `${target} is no longer draining.`,
    apply: undrain,
  },
};

async function undrain<Op extends Drain>(context: Context<Op>, applied: Applied<Op>): Promise<void> {
  await context.setDraining(applied.operation.target, false);
  for (const { id } of drainsLike(context, applied)) context.faults.remove(id);
}

/** The active drains of the same region. */
function drainsLike<Op extends Drain>({ faults }: Context<Op>, { operation }: Applied<Op>): Applied<Op>[] {
  return faults.withEffect("drain").filter((it) => it.operation.target === operation.target);
}

// Broken failover decisions: the real one, given false inputs or with its result changed.
import { decideFailover } from "@steppe/federation";

type Decide = typeof decideFailover;

export const needNoMajority: Decide = (outlook, given) => decideFailover({ ...outlook, majority: 1 }, given);

/** Without a memory of its covers, a region ends each as soon as the lost region answers. */
export const failBackAtOnce: Decide = (outlook, given) =>
  decideFailover(outlook, { ...given, before: { ...given.before, Covers: [] } });

export const neverFailBack: Decide = (outlook, given) =>
  decideFailover(outlook, { ...given, policy: { ...given.policy, failbackMs: Infinity } });

export const takeOverNothing: Decide = (outlook, given) => ({ ...decideFailover(outlook, given), Extra: [] });

export const drainAtOnce: Decide = (outlook, given) => {
  const decision = decideFailover(outlook, given);
  if (!outlook.records.get(outlook.region)?.Draining) return decision;
  return { ...decision, Extra: given.here.Groups.map(({ Name, Own }) => ({ Name, Count: -Own })) };
};

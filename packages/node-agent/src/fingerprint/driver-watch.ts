// Keeps a node's driver fingerprints up to date.

import { type Clock, FENCING_DRIVERS } from "@steppe/model";
import { DriverInfo, NetworkResource, type Node } from "@steppe/proto";
import type { Driver, DriverFingerprint } from "../drivers/driver.ts";
import { regionNs } from "../region-time.ts";

const ALWAYS_HEALTHY: DriverFingerprint = { detected: true, healthy: true, description: "Healthy", attributes: {} };
/** If a driver has not reported its first fingerprint by this timeout, the node registers without the driver. */
const FIRST_FINGERPRINT_MS = 3000;

/**
 * Resolves after the first fingerprints, then keeps updating `node` in place and calls `changed` after each update.
 * `hasOwnNetworks` means that the node can create bridge networks without a driver.
 */
export async function watchDrivers(
  node: Node,
  drivers: Iterable<Driver>,
  hasOwnNetworks: boolean,
  changed: () => void,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  let begun = false;
  if (hasOwnNetworks) setBridgeMode(node, true);
  const first = [...drivers].map((driver) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const report = async (fingerprint: DriverFingerprint) => {
      applyFingerprint(node, driver.name, fingerprint, regionNs(clock));
      if (driver.networks !== undefined && !hasOwnNetworks) setBridgeMode(node, fingerprint.healthy);
      setFencing(node, driver.name, fingerprint.detected && (await driver.canFence?.()) === true);
      resolve();
      if (begun) changed();
    };
    if (driver.watch === undefined) void report(ALWAYS_HEALTHY);
    else driver.watch(report, signal);
    return promise;
  });
  const waited = new AbortController();
  await Promise.race([Promise.all(first), clock.after(FIRST_FINGERPRINT_MS, waited.signal).catch(() => undefined)]);
  waited.abort();
  begun = true;
}

function applyFingerprint(node: Node, name: string, fingerprint: DriverFingerprint, nowNs: number): void {
  const { detected, healthy, description, attributes } = fingerprint;
  const own = `driver.${name}`;
  const others = Object.entries(node.Attributes).filter(([key]) => key !== own && !key.startsWith(`${own}.`));
  const reported = Object.entries(attributes).map(([key, value]) => [`${own}.${key}`, value] as const);
  const known = detected && healthy ? [[own, "1"] as const, ...reported] : [];
  node.Attributes = Object.fromEntries([...others, ...known]);
  node.Drivers = {
    ...node.Drivers,
    [name]: DriverInfo.create({
      Attributes: detected ? Object.fromEntries([[own, "true"], ...reported]) : {},
      Detected: detected,
      Healthy: healthy,
      HealthDescription: description,
      UpdateTime: nowNs,
    }),
  };
}

function setFencing(node: Node, name: string, canFence: boolean): void {
  const { [FENCING_DRIVERS]: listed = "", ...rest } = node.Attributes;
  const others = listed.split(",").filter((it) => it !== "" && it !== name);
  const names = (canFence ? [...others, name] : others).sort();
  node.Attributes = names.length === 0 ? rest : { ...rest, [FENCING_DRIVERS]: names.join(",") };
}

/** Adds or removes the node's `bridge` network mode, which the scheduler requires for groups in that mode. */
function setBridgeMode(node: Node, isThere: boolean): void {
  if (node.NodeResources === undefined) return;
  const others = node.NodeResources.Networks.filter(({ Mode }) => Mode !== "bridge");
  node.NodeResources.Networks = isThere ? [...others, NetworkResource.create({ Mode: "bridge" })] : others;
}

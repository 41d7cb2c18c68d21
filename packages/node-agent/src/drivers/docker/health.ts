// Fingerprints the Docker engine periodically, and reports changes in its health and attributes.

import { pause } from "@steppe/concurrency";
import type { Clock } from "@steppe/model";
import { excerpt } from "@steppe/runtime/http-reply";
import type { DriverFingerprint } from "../driver.ts";
import { type Engine, EngineError } from "./engine.ts";
import type { DockerOptions } from "./plugin-options.ts";

const EVERY_MS = 3000;
/** Generous, because a healthy engine may respond slowly while it starts many containers. */
const TIMEOUT_MS = 10_000;

export async function watchEngine(
  engine: Engine,
  options: DockerOptions,
  clock: Clock,
  report: (fingerprint: DriverFingerprint) => void,
  signal: AbortSignal,
): Promise<void> {
  let last = "";
  let detected = false;
  while (!signal.aborted) {
    const fingerprint = await fingerprintOf(engine, options, detected);
    detected = fingerprint.detected;
    const text = JSON.stringify(fingerprint);
    if (text !== last && !signal.aborted) report(fingerprint);
    last = text;
    await pause(clock, EVERY_MS, signal);
  }
}

async function fingerprintOf(engine: Engine, options: DockerOptions, wasDetected: boolean): Promise<DriverFingerprint> {
  try {
    const call = { timeoutMs: TIMEOUT_MS };
    const [version, info, bridge] = await Promise.all([
      engine.get<{ readonly Version: string }>("/version", call),
      engine.get<{ readonly OSType: string; readonly Runtimes?: object }>("/info", call),
      engine.get<BridgeInfo>("/networks/bridge", call).catch(unlessMissing),
    ]);
    const attributes: Record<string, string> = {
      version: version.Version,
      os_type: info.OSType,
      runtimes: excerpt(
        Object.keys(info.Runtimes ?? {})
          .sort()
          .join(","),
      ),
    };
    const gateway = bridge?.IPAM?.Config?.[0]?.Gateway;
    if (gateway) attributes.bridge_ip = gateway;
    if (options.publishAddress !== undefined) attributes.publish_address = options.publishAddress;
    if (options.volumes.enabled) attributes["volumes.enabled"] = "true";
    if (options.allowPrivileged) attributes["privileged.enabled"] = "true";
    if (options.pidsLimit > 0) attributes["pids.limit"] = String(options.pidsLimit);
    return { detected: true, healthy: true, description: "Healthy", attributes };
  } catch {
    const description = "Failed to connect to docker daemon";
    return { detected: wasDetected, healthy: false, description, attributes: {} };
  }
}

interface BridgeInfo {
  readonly IPAM?: { readonly Config?: readonly { readonly Gateway?: string }[] };
}

/** Ignores a 404: some engines have no default bridge network. */
function unlessMissing(error: unknown): undefined {
  if (!(error instanceof EngineError && error.status === 404)) throw error;
}

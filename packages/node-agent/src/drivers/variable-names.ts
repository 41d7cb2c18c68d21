// Normalizes variable names that contain a port label or a meta key, which may have dashes and dots. Pure.
import type { Variables } from "./interpolate.ts";

const CLEANED = /^NOMAD_(ADDR|IP|PORT|HOST_PORT|META)_/;

/**
 * Merges layers, the last one winning. In names that match `CLEANED`, Nomad replaces everything but letters, digits and
 * dots with `_`. It does so after interpolation: `env` refers to `${NOMAD_PORT_web-ui}`, but the task sees
 * `NOMAD_PORT_web_ui`.
 */
export function cleanNames(layers: readonly (Variables | undefined)[]): Variables {
  const entries = layers.flatMap((layer = {}) => Object.entries(layer));
  return Object.fromEntries(entries.map(([name, value]) => [CLEANED.test(name) ? clean(name) : name, value]));
}

/** As in Nomad, a multi-byte character becomes one underscore per byte. */
function clean(name: string): string {
  return name.replace(/[^\w.]/gu, (character) => "_".repeat(Buffer.byteLength(character)));
}

/** Adds a shell-safe alias for each variable. */
export function withAliases(variables: Variables): Variables {
  const aliases = Object.entries(variables).map(([name, value]) => [name.replace(/\W/g, "_"), value]);
  return { ...Object.fromEntries(aliases), ...variables };
}

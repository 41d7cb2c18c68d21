// The names of variables that are made of a port's label or a meta key, which may hold dashes and dots. Pure.
import type { Variables } from "./interpolate.ts";

const CLEANED = /^NOMAD_(ADDR|IP|PORT|HOST_PORT|META)_/;

/**
 * Merges layers, the last one winning. After five prefixes Nomad replaces what is no letter, digit or dot, and does so
 * last: `env` says `${NOMAD_PORT_web-ui}`, but the task finds `NOMAD_PORT_web_ui`.
 */
export function cleanNames(layers: readonly (Variables | undefined)[]): Variables {
  const entries = layers.flatMap((layer = {}) => Object.entries(layer));
  return Object.fromEntries(entries.map(([name, value]) => [CLEANED.test(name) ? clean(name) : name, value]));
}

/** Nomad replaces byte by byte. */
function clean(name: string): string {
  return name.replace(/[^\w.]/gu, (character) => "_".repeat(Buffer.byteLength(character)));
}

/** Adds each variable under a name that a shell can read, which was its only name in earlier releases. */
export function withAliases(variables: Variables): Variables {
  const aliases = Object.entries(variables).map(([name, value]) => [name.replace(/\W/g, "_"), value]);
  return { ...Object.fromEntries(aliases), ...variables };
}

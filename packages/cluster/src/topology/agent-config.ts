/** Agent options, with the names and structure of a JSON configuration file. */
export interface AgentConfig {
  readonly [option: string]: unknown;
}

/** Blocks are joined, all else is replaced. */
export function overlaid(base: AgentConfig, more: AgentConfig): AgentConfig {
  const options = new Map(Object.entries(base));
  for (const [name, value] of Object.entries(more)) {
    const below = options.get(name);
    options.set(name, isBlock(below) && isBlock(value) ? overlaid(below, value) : value);
  }
  return Object.fromEntries(options);
}

export function isBlock(value: unknown): value is AgentConfig {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

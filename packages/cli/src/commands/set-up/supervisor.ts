import { shellQuote } from "@steppe/model/text";

export const LOG_LINES = 15;

/** What runs a machine's agent. */
export interface Supervisor {
  /** Undefined unless this supervisor runs the agent now. */
  pid(): number | undefined;
  /** Prepares for a start, now and after a reboot. */
  install(): void;
  start(): void;
  stop(): Promise<void>;
  lastLogLines(): string;
  /** Where the agent looks for downloads, as `XDG_CACHE_HOME`, if that is not where this command does. */
  readonly cacheHome?: string;
  /** Tells the operator where the agent's log is, and how to control the agent. */
  readonly advice: string;
}

/** Quotes a path for `sh` only where it must be. */
export function word(path: string): string {
  return /^[\w./-]+$/.test(path) ? path : shellQuote(path);
}

export function agentCommand(configDir: string): string {
  return `steppe agent -config ${word(configDir)}`;
}

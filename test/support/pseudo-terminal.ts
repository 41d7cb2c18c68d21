import { shellQuote } from "@steppe/model/text";

/** The shell command that runs `command` on a pseudo-terminal, with its exit code and with plain line ends. */
export function onTerminal(command: string): string {
  return `script --quiet --return --command ${shellQuote(`stty -onlcr; ${command}`)} /dev/null`;
}

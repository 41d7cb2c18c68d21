// The part of `Links.silence` that both backends share.

/**
 * Calls `kill` even if `unplug` fails, since the processes are already suspended. Returns false if `unplug` is
 * unsupported.
 */
export async function unplugAndKill(
  unplug: () => Promise<unknown>,
  kill: () => Promise<unknown>,
  warn: (text: string) => void,
): Promise<boolean> {
  try {
    await unplug();
    return true;
  } catch (error) {
    // A hub or emulator that an earlier release started lacks the command, and only this error text reveals that.
    if (!(error as Error).message.endsWith("unknown command")) throw error;
    warn(
      "An earlier release started this cluster's network, so power-loss closes connections as crash does. Stop the cluster and start it again.",
    );
    return false;
  } finally {
    await kill();
  }
}

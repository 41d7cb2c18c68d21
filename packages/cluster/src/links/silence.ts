// What the two backends share of `Links.silence`.

/** Calls `kill` even if `unplug` fails, since the processes are already stopped. Resolves with whether both were done. */
export async function unplugAndKill(
  unplug: () => Promise<unknown>,
  kill: () => Promise<unknown>,
  warn: (text: string) => void,
): Promise<boolean> {
  try {
    await unplug();
    return true;
  } catch (error) {
    // A hub or emulator that was taken over from an earlier release says so only in this text.
    if (!(error as Error).message.endsWith("unknown command")) throw error;
    warn(
      "An earlier release started this cluster's network, so power-loss closes connections as crash does. Stop the cluster and start it again.",
    );
    return false;
  } finally {
    await kill();
  }
}

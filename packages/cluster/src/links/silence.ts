// Kills machines as a power loss would, so that their peers see no connection close. The process and Docker backends
// both use this for `Links.silence`.

/**
 * Disconnects the machines from the network with `unplug`, then calls `kill`. Calls `kill` even if `unplug` fails,
 * since the processes are already suspended. Returns false if `unplug` is unsupported.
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
    // A network emulator that an earlier release started has no `unplug` command. Only this error text shows that.
    if (!(error as Error).message.endsWith("unknown command")) throw error;
    warn(
      "An earlier release started this cluster's network, so power-loss closes connections as crash does. Stop the cluster and start it again.",
    );
    return false;
  } finally {
    await kill();
  }
}

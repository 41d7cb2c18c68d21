/** The server's subdirectory of the agent's data directory. */
export function serverFolder(dataDir: string): string {
  return `${dataDir}/server`;
}

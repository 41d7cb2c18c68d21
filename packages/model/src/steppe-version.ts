/** Own version, and the version of the Nomad API spoken, which clients look at. */
export const STEPPE_VERSION = "0.6.0";
export const API_VERSION = "2.0.5";

/** The oldest release whose processes can run beside this one's, and its log version. Older data still opens. */
export const OLDEST_PEER = { release: "0.5.0", logVersion: 18 } as const;

/** Why a process of `release` cannot run beside this one; undefined if it can. `who` names the process. */
export function whyTooOld(who: string, release: string | undefined): string | undefined {
  // The common case, on the path of each forwarded request.
  if (release === undefined || release === STEPPE_VERSION) return;
  if (release.localeCompare(OLDEST_PEER.release, "en", { numeric: true }) >= 0) return;
  return `${who} runs Steppe ${release}, and this release works only with ${OLDEST_PEER.release} or later`;
}

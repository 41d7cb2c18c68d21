/** Ends the agent of a machine that was removed from its installation. */
export class RemovedError extends Error {
  /** EX_CONFIG of sysexits.h. `deploy/steppe.service` does not restart after it. */
  static readonly EXIT_CODE = 78;
}

/** No object has the name or ID prefix. */
export class NotFoundError extends Error {
  /** The name, if a job was sought. */
  readonly job: string | undefined;

  constructor(message: string, job?: string) {
    super(message);
    this.job = job;
  }
}

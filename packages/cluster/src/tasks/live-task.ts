/** A task as the operating system or Docker sees it, regardless of what the servers report. */
export interface LiveTask {
  /** The allocation's ID. */
  readonly allocation: string;
  readonly task: string;
  /** Changes when the task is restarted. */
  readonly instance: string;
  readonly state: "running" | "frozen";
}

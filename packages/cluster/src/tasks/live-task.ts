/** A task as the operating system or the container engine sees it, whatever the servers believe. */
export interface LiveTask {
  /** The allocation's ID. */
  readonly allocation: string;
  readonly task: string;
  /** Changes when the task is restarted. */
  readonly instance: string;
  readonly state: "running" | "frozen";
}

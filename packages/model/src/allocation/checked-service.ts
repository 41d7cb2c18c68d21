import type { Service } from "@steppe/proto";

/**
 * How `FailingChecks` names a service of an allocation; `task` is empty for the group's own. References are not filled
 * in, because nodes know more of them than servers do.
 */
export function checkedService(task: string, { Name, PortLabel }: Service): string {
  return `${task}/${Name}/${PortLabel}`;
}

import type { Service } from "@steppe/proto";

/**
 * How `FailingChecks` names a service of an allocation; `task` is empty for the group's own. References are not filled
 * in, because nodes know more of them than servers do.
 *
 * Nodes report the checks that fail, because reporting those that pass would make every healthy allocation larger. So
 * the instances on a dead node pass until the node counts as silent.
 */
export function checkedService(task: string, { Name, PortLabel }: Service): string {
  return `${task}/${Name}/${PortLabel}`;
}

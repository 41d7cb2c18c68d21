// Interpolates variables into a service and its checks. Pure.
import type { Service, ServiceCheck } from "@steppe/proto";
import { interpolate, interpolateMap, type Variables } from "../drivers/interpolate.ts";

/** `task` is empty for a group-level service. Returns `service` itself if it refers to no variable. */
export function interpolateService(service: Service, task: string, variablesOf: (task: string) => Variables): Service {
  if (!JSON.stringify(service).includes("${")) return service;
  const variables = variablesOf(task);
  const fill = (text: string) => interpolate(text, variables);
  // A script check of a group-level service runs in a task, so it also sees that task's variables.
  const variablesFor = ({ Type, TaskName }: ServiceCheck) =>
    task === "" && Type === "script" ? { ...variables, ...variablesOf(TaskName || service.TaskName) } : variables;
  return {
    ...service,
    Name: fill(service.Name),
    PortLabel: fill(service.PortLabel),
    Address: fill(service.Address),
    Tags: service.Tags.map(fill),
    CanaryTags: service.CanaryTags.map(fill),
    Meta: interpolateMap(service.Meta, variables),
    CanaryMeta: interpolateMap(service.CanaryMeta, variables),
    TaggedAddresses: interpolateMap(service.TaggedAddresses, variables),
    Checks: service.Checks.map((check) => interpolateCheck(check, variablesFor(check))),
  };
}

const CHECK_TEXTS = [
  "Name",
  "Command",
  "Path",
  "PortLabel",
  "Notes",
  "Method",
  "GRPCService",
  "Body",
  "TLSServerName",
] as const;

function interpolateCheck(check: ServiceCheck, variables: Variables): ServiceCheck {
  const fill = (text: string) => interpolate(text, variables);
  const headers = Object.entries(check.Header).map(([name, { Values }]) => [fill(name), { Values: Values.map(fill) }]);
  const filled = { ...check, Args: check.Args.map(fill), Header: Object.fromEntries(headers) };
  for (const field of CHECK_TEXTS) filled[field] = fill(check[field]);
  return filled;
}

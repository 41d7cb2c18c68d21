// A service and its checks, with their references replaced. Pure.
import type { Service, ServiceCheck } from "@steppe/proto";
import { interpolate, interpolateMap, type Variables } from "../drivers/interpolate.ts";

/** `task` has the service, and is empty for the group. Returns `service` itself if it has no reference. */
export function interpolateService(service: Service, task: string, variablesOf: (task: string) => Variables): Service {
  if (!JSON.stringify(service).includes("${")) return service;
  const variables = variablesOf(task);
  const fill = (text: string) => interpolate(text, variables);
  // A script of a group's service runs in a task, and knows that task's variables.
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

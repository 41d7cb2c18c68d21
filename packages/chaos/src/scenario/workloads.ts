import { dataTypeOf } from "@steppe/checkers";
import { inContext } from "../errors.ts";
import { checkFields } from "../schema/field-types.ts";
import type { Workload } from "../schema/scenario.ts";
import { planCommand } from "../workloads/command.ts";
import type { PlannedWorkload } from "../workloads/workload-runner.ts";
import { FIELDS } from "./fields.ts";

const TIMEOUT_MS = 2_000;
/** After a partition, TCP may take about as long to retransmit as the partition lasted. */
const RECOVERY_TIMEOUT_MS = 30_000;

export function planWorkload(workload: Workload): PlannedWorkload {
  return inContext(workload, `workload ${JSON.stringify(workload.name ?? "")}`, () => {
    checkFields(FIELDS.workload, workload, ["name"]);
    checkOperations(workload);
    const { name, model, regions, clients, minInstances } = workload;
    if (typeof name !== "string" || name === "") throw new Error("name is required");
    if (regions?.length === 0 || new Set(regions).size !== (regions?.length ?? 0))
      throw new Error("regions must name at least one region, and none twice");
    if (clients === 0) throw new Error("clients must be at least 1");
    if (dataTypeOf(model) === "role" && clients !== undefined)
      throw new Error("clients does not apply to the exclusive model, which has one for each instance");
    if (minInstances === 0) throw new Error("min_instances must be at least 1");
    if (dataTypeOf(model) === "role" && minInstances !== undefined)
      throw new Error("min_instances does not apply to the exclusive model, which needs one holder");
    if (model !== "set" && (workload.converges ?? workload.maxLagMs) !== undefined)
      throw new Error("converges and max_lag apply only to the set model");
    if (model !== "set" && workload.duplicates !== undefined)
      throw new Error("duplicates applies only to the set model");
    // An attempt that timed out may take effect after its retry, which the other models would take for an anomaly.
    if (model !== "set" && workload.retry !== undefined)
      throw new Error("retry applies only to the set model, whose reads show how often a write took effect");
    if (workload.onHost && (workload.image ?? workload.inside) !== undefined)
      throw new Error("on_host cannot be combined with image or inside, which name a container");
    const { timeoutMs = TIMEOUT_MS, recoveryTimeoutMs = RECOVERY_TIMEOUT_MS } = workload;
    return { ...planCommand(workload), timeoutMs, recoveryTimeoutMs };
  });
}

export function hasFunctions({ read, write, cas, transaction }: Workload): boolean {
  return [read, write, cas, transaction].some((it) => typeof it === "function");
}

function checkOperations(workload: Workload): void {
  const { model, client, read, write, cas, transaction, isolation, failureCodes, image } = workload;
  if (model === undefined) throw new Error(`model is required: ${FIELDS.workload.model[1].expected}`);
  if (cas && dataTypeOf(model) !== "register") throw new Error("cas applies only to the register model");
  if (write !== undefined && dataTypeOf(model) === "role")
    throw new Error("write does not apply to the exclusive model");
  const hasTransactions = dataTypeOf(model) === "lists";
  if (hasTransactions && isolation === undefined)
    throw new Error(`isolation is required: ${FIELDS.workload.isolation[1].expected}`);
  if (hasTransactions && (read ?? write) !== undefined)
    throw new Error("read and write do not apply to the list-append model: set transaction, or else client");
  if (!hasTransactions && (isolation ?? transaction) !== undefined)
    throw new Error("isolation and transaction apply only to the list-append model");
  if (client !== undefined) {
    if ((read ?? write ?? transaction ?? failureCodes) !== undefined || (cas && cas !== true))
      throw new Error(
        "client performs all operations, so it cannot be combined with read, write, transaction, failure_codes or a cas command",
      );
    return;
  }
  if (cas === true) throw new Error("cas must be a command, unless the workload has a client");
  const required = hasTransactions ? { transaction } : dataTypeOf(model) === "role" ? { read } : { write, read };
  if (Object.values(required).includes(undefined))
    throw new Error(`requires ${Object.keys(required).join(" and ")}, or else client`);
  if ((image ?? workload.inside) !== undefined && hasFunctions(workload))
    throw new Error(`${image === undefined ? "inside" : "image"} applies only to commands`);
}

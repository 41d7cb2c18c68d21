// The names under which earlier releases exported these types.
import type { ContainerProcess } from "./backends/docker/container.ts";
import type { BaseCluster } from "./base-cluster.ts";
import type { HttpResponse } from "./http/request.ts";
import type { ClusterProcess, ProcessState } from "./process.ts";
import type { ProcessName } from "./topology/options.ts";

/** @deprecated Use `HttpResponse`. */
export type Answer<Body> = HttpResponse<Body>;
/** @deprecated Use `ContainerProcess`. */
export type ContainerPart = ContainerProcess;
/** @deprecated Use `ClusterProcess`. */
export type Part = ClusterProcess;
/** @deprecated Use `ProcessName`. */
export type PartName = ProcessName;
/** @deprecated Use `ProcessState`. */
export type PartState = ProcessState;
/** @deprecated Use `BaseCluster`. */
export type Regions = BaseCluster;

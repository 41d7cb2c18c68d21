// The names under which earlier releases exported these types.
import type { ContainerProcess } from "./backends/docker/container.ts";
import type { BaseCluster } from "./base-cluster.ts";
import type { HttpResponse } from "./http/request.ts";
import type { ClusterProcess, ProcessState } from "./process.ts";
import type { ProcessName } from "./topology/options.ts";

/** Another name for `HttpResponse`. */
export type Answer<Body> = HttpResponse<Body>;
/** Another name for `ContainerProcess`. */
export type ContainerPart = ContainerProcess;
/** Another name for `ClusterProcess`. */
export type Part = ClusterProcess;
/** Another name for `ProcessName`. */
export type PartName = ProcessName;
/** Another name for `ProcessState`. */
export type PartState = ProcessState;
/** Another name for `BaseCluster`. */
export type Regions = BaseCluster;

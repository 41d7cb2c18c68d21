import { type Clock, type Random, SteppeError } from "@steppe/model";
import type { RegionServices } from "@steppe/regions";
import { createReader, IN_CLEAR, type Replica, type Writer } from "@steppe/server";
import { createAllocations } from "../resources/allocations.ts";
import { createDeployments } from "../resources/deployments.ts";
import { createEvaluations } from "../resources/evaluations.ts";
import { createJobReads } from "../resources/job-reads.ts";
import { createJobScaling } from "../resources/job-scaling.ts";
import { createJobVersions } from "../resources/job-versions.ts";
import { createNamespaces } from "../resources/namespaces.ts";
import { createNodePools } from "../resources/node-pools.ts";
import { createNodes } from "../resources/nodes.ts";
import { createScaling } from "../resources/scaling.ts";
import { createSearch } from "../resources/search.ts";
import { createServiceRegistrations } from "../resources/service-registrations.ts";
import { createVariables } from "../resources/variables.ts";

/** What is read of a copy: what follows from the region's state alone. Only reads are asked of it. */
export function copiedServices(
  replica: Replica,
  region: string,
  clock: Clock,
  random: Random,
): Partial<{ readonly [Service in keyof RegionServices]: Partial<RegionServices[Service]> }> {
  const reader = createReader(replica, clock, () => random.fraction());
  const writer: Writer = {
    wallNs: () => clock.wallNs(),
    write: () => Promise.reject(new SteppeError("refused", "a copy takes no writes")),
  };
  return {
    jobs: {
      ...createJobReads(reader),
      ...createJobVersions(reader, writer, clock),
      ...createJobScaling(reader, writer),
    },
    deployments: createDeployments(reader, writer),
    evaluations: createEvaluations(reader, writer),
    allocations: createAllocations(reader, writer),
    nodes: createNodes(reader, writer),
    namespaces: createNamespaces(reader, writer, region),
    nodePools: createNodePools(reader, writer, region),
    // What is in them is sealed by keys that only the region itself has.
    variables: { list: createVariables(reader, writer, IN_CLEAR).list },
    search: createSearch(reader),
    scaling: createScaling(reader),
    services: createServiceRegistrations(reader, writer),
  };
}

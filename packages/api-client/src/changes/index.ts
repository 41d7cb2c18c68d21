export { endedEvaluation, watchDeploy } from "./deploy.ts";
export { type DeployOrigin, type DeployResult, deployResult } from "./deploy-result.ts";
export { runningVersions } from "./running-versions.ts";
export { hasEnded, type RegionDeploy, watchRegion } from "./watch-region.ts";

import { testGeneratedJob, testScenario, useBothSystems } from "./both-systems.ts";
import { loadScenarios } from "./scenario.ts";

useBothSystems();

for (const seed of [1, 2, 3, 4]) testGeneratedJob(seed);
for (const [name, scenario] of await loadScenarios()) testScenario(name, scenario);

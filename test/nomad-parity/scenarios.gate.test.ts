import { testGeneratedJob, testScenario, testSequences, useBothSystems } from "./both-systems.ts";
import { loadScenarios } from "./scenario.ts";

useBothSystems();

testGeneratedJob(1);
for (const [name, scenario] of await loadScenarios("gate")) testScenario(name, scenario);
// Last, because they collect the garbage of the whole region.
testSequences([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);

import { testGeneratedJob, testScenario, useBothSystems } from "./both-systems.ts";
import { loadScenarios } from "./scenario.ts";

useBothSystems();

testGeneratedJob(1);
for (const [name, scenario] of await loadScenarios("gate")) testScenario(name, scenario);

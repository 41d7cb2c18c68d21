import { testScenario, useBothSystems } from "./both-systems.ts";
import { loadScenarios } from "./scenario.ts";

useBothSystems();

for (const [name, scenario] of await loadScenarios("release")) testScenario(name, scenario);

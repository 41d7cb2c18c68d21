import { testSequences, useBothSystems } from "./both-systems.ts";

useBothSystems();

testSequences([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);

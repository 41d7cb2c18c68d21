// One catch each. The release tests compare the rates of all mutants with the record.
import { THIS_PROCESS, testMutants } from "../testing/test-mutants.ts";
import { IN_GATE } from "./list.ts";

testMutants(
  THIS_PROCESS,
  IN_GATE.map(([name]) => name),
  1,
);

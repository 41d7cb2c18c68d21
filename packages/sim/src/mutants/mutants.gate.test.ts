// One catch each. The release tests compare the rates of all mutants with the record.
import { testMutants } from "../testing/test-mutants.ts";
import { IN_GATE } from "./list.ts";

testMutants(
  IN_GATE.map(([name]) => name),
  1,
);

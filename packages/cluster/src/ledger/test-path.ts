/** The path prefix of the variables that test writes update. Apart from the ledger, because the web UI imports it. */
export const TEST_WRITES_PATH = "steppe-cluster/";

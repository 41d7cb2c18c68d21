// The entry point of `cluster up` and `chaos search` in a source checkout. These commands bundle the current sources
// anyway, to start the cluster's processes from, and themselves load faster from that bundle.
import { pathToFileURL } from "node:url";
import { bundleFolder } from "@steppe/cluster/command";

await import(pathToFileURL(`${await bundleFolder()}/steppe.js`).href);

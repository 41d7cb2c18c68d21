// The entry point of `cluster up` and `chaos search` in a checkout. They need a bundle of the current sources anyway,
// and load faster from it.
import { pathToFileURL } from "node:url";
import { bundleFolder } from "@steppe/cluster/command";

await import(pathToFileURL(`${await bundleFolder()}/steppe.js`).href);

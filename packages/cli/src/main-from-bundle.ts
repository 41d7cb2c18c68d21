// `steppe cluster up` in a checkout. It needs a bundle of the current sources anyway, and loads faster from that.
import { pathToFileURL } from "node:url";
import { bundleFolder } from "@steppe/cluster/command";

await import(pathToFileURL(`${await bundleFolder()}/steppe.js`).href);

// npm run docs: writes the generated pages of the manual, and the type that has the descriptions of one of them.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { compatibilityPage } from "../../test/nomad-parity/page.ts";
import { AGENT_FILE_PATH, agentFileType } from "./agent-file-type.ts";
import { clientMethodsPage } from "./client-methods-page.ts";
import { commandsPage } from "./commands-page.ts";
import { configurationPage } from "./configuration-page.ts";
import { libraryPage } from "./library-page.ts";
import { metricsPage } from "./metrics-page.ts";

// First, because the library's page is read from the sources.
writeFileSync(AGENT_FILE_PATH, agentFileType());

const PAGES: Readonly<Record<string, string>> = {
  "client-methods.md": clientMethodsPage(),
  "commands.md": await commandsPage(),
  "compatibility.md": compatibilityPage(),
  "configuration.md": configurationPage(),
  "library.md": libraryPage(),
  "metrics.md": metricsPage(),
};

for (const [name, text] of Object.entries(PAGES))
  writeFileSync(join(import.meta.dirname, "../../docs/reference", name), text);

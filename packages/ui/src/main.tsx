import { render } from "preact";
import { watchRegionStates } from "./api/region-states.ts";
import { about, readAbout } from "./api/regions.ts";
import { keepFocus } from "./focus.ts";
import { AgentNotice, NoAgent } from "./parts/agent-notice.tsx";
import { Shell } from "./shell.tsx";
import "./style.css";

const RETRY_MS = 2000;
const page = document.getElementById("page") as HTMLElement;

let agent = await readAbout();
while (agent === undefined) {
  render(<NoAgent />, page);
  await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  agent = await readAbout();
}
about.value = agent;
watchRegionStates();
keepFocus();
render(
  <>
    <AgentNotice />
    <Shell />
  </>,
  page,
);

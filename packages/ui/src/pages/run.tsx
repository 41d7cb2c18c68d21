import type { JobFile } from "../api/job-file.ts";
import { useNewDraft } from "../parts/new-draft.tsx";
import { JobForm } from "./run/job-form.tsx";

const TEMPLATE = `job "hello" {
  group "greeters" {
    count = 3

    task "greet" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-c", "while true; do date; sleep 5; done"]
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
`;

export function Run() {
  const { draft, choice } = useNewDraft<JobFile>("new job", { source: TEMPLATE, variables: "", flags: [] });
  return (
    <>
      <div class="title">
        <h1>Run a job</h1>
        {choice}
      </div>
      <JobForm place={draft.value} draft={draft} />
    </>
  );
}

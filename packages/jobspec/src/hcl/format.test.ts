import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formatHcl } from "./format.ts";

test("a job file, gets its indents and equals signs in order; what heredocs, strings and comments hold is left", () => {
  const written = `job "web" {
type="service"
    priority =  50 # {

 meta = {
a= 1
 long_name = "}"
  }
      group "g" { count = 2 }
  template {
    data   = <<EOF
  a =   {{ env "X" }}
EOF
    destination="x"
  }
}


`;
  expect(formatHcl(written, "a")).toBe(`job "web" {
  type     = "service"
  priority = 50 # {

  meta = {
    a         = 1
    long_name = "}"
  }
  group "g" { count = 2 }
  template {
    data        = <<EOF
  a =   {{ env "X" }}
EOF
    destination = "x"
  }
}


`);
});

test("a file that is in order, stays as it is", () => {
  const text = readFileSync(join(import.meta.dirname, "../../../../test/cli/files/web.nomad.hcl"), "utf8");
  expect(formatHcl(text, "a")).toBe(text);
  expect(formatHcl(formatHcl(text, "a"), "a")).toBe(text);
});

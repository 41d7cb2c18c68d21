import { globSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { decodeUtf8, formatHcl } from "@steppe/job-files";
import { command } from "../command.ts";
import { flag } from "../flag.ts";
import { rewriteFile } from "../job-file/rewrite-file.ts";
import { print } from "../output/print.ts";

export const fmt = command({
  usage: "fmt [options] [FILE|FOLDER|-] …",
  description: `Puts indents and equals signs of job files in order, and prints the names of those that change. Without a name: all
  *.nomad and *.hcl files of this folder; -: from standard input to standard output. A file that is not valid HCL
  in UTF-8 is reported and left as it is; the exit code is then 1.`,
  flags: {
    check: flag.switch("Change nothing; exit code 1 when something would."),
    write: flag.negatable("Change nothing."),
    list: flag.negatable("Print no names; with -write=false: print the files as they would be."),
    recursive: flag.switch("Folders in folders, too."),
  },
  async run({ flags, names }) {
    const [writes, lists] = [!flags.check && flags.write, flags.list];
    if (names[0] === "-") {
      process.stdout.write(formatHcl(decodeUtf8(readFileSync(0)), "standard input"));
      return 0;
    }
    const pattern = `${flags.recursive ? "**/" : ""}*.{nomad,hcl}`;
    const files = (names.length === 0 ? ["."] : names).flatMap((name) =>
      statSync(name).isDirectory() ? globSync(pattern, { cwd: name }).map((file) => join(name, file)) : [name],
    );
    let code = 0;
    for (const file of files) {
      try {
        const written = decodeUtf8(readFileSync(file));
        const formatted = formatHcl(written, file);
        if (!writes && !lists) process.stdout.write(formatted);
        if (formatted === written) continue;
        if (writes) rewriteFile(file, formatted);
        if (lists) print(file);
        if (flags.check) code = 1;
      } catch (error) {
        process.stderr.write(`steppe fmt: ${file} was not formatted: ${(error as Error).message}\n`);
        code = 1;
      }
    }
    return code;
  },
});

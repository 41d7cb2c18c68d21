import { globSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { formatHcl } from "@steppe/jobspec/files";
import { decodeUtf8 } from "@steppe/model";
import { fileProblem } from "@steppe/runtime/unreadable";
import { command } from "../command.ts";
import { flag } from "../flag.ts";
import { rewriteFile } from "../job-file/rewrite-file.ts";
import { print } from "../output/print.ts";

export const fmt = command({
  usage: "fmt [options] [FILE|DIR|-] …",
  description: `Formats the indentation and alignment of HCL files, and prints the names of the files that change.
  Without arguments, formats all *.nomad and *.hcl files in the current directory. With -, reads standard input and
  writes standard output.

  A file that is not valid HCL in UTF-8 is reported and left unchanged, and the exit code is 1.`,
  flags: {
    check: flag.switch("Do not write files; exit with 1 if any file needs formatting."),
    write: flag.negatable("Do not write files."),
    list: flag.negatable("Do not print file names. With -write=false, print the formatted files instead."),
    recursive: flag.switch("Also format files in subdirectories."),
  },
  async run({ flags, names }) {
    const [writes, lists] = [!flags.check && flags.write, flags.list];
    if (names[0] === "-") {
      process.stdout.write(formatHcl(decodeUtf8(readFileSync(0), "standard input"), "standard input"));
      return 0;
    }
    const pattern = `${flags.recursive ? "**/" : ""}*.{nomad,hcl}`;
    const files = (names.length === 0 ? ["."] : names).flatMap((name) =>
      statSync(name).isDirectory() ? globSync(pattern, { cwd: name }).map((file) => join(name, file)) : [name],
    );
    let code = 0;
    for (const file of files) {
      try {
        const written = decodeUtf8(readFileSync(file), "it");
        const formatted = formatHcl(written, file);
        if (!writes && !lists) process.stdout.write(formatted);
        if (formatted === written) continue;
        if (writes) rewriteFile(file, formatted);
        if (lists) print(file);
        if (flags.check) code = 1;
      } catch (error) {
        process.stderr.write(`steppe fmt: ${file} was not formatted: ${fileProblem(file, error)}\n`);
        code = 1;
      }
    }
    return code;
  },
});

import { command } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { print } from "../output/print.ts";

const SCRIPTS: Readonly<Record<string, string>> = {
  bash: "complete -o default -C steppe steppe",
  zsh: "autoload -U +X bashcompinit && bashcompinit\ncomplete -o default -C steppe steppe",
  fish: "complete -c steppe -a '(COMP_LINE=(commandline -cp) steppe)'",
};

export const completion = command({
  usage: "completion bash|zsh|fish",
  description: `Prints a script that enables shell completion of commands, flags, regions, and IDs such as those of
  jobs, allocations and nodes. Add the line for your shell to its startup file:

    eval "$(steppe completion bash)"    # ~/.bashrc
    eval "$(steppe completion zsh)"     # ~/.zshrc
    steppe completion fish | source     # ~/.config/fish/config.fish`,
  flags: {},
  keepUnknown: true,
  async run({ names: [shell = ""] }) {
    const script = SCRIPTS[shell];
    if (script === undefined) throw new UsageError(`the shell must be bash, zsh or fish, got "${shell}"`);
    print(script);
    return 0;
  },
});

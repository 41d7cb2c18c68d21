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
  description: `Prints what makes a shell complete commands, flags, and names of jobs, allocations and nodes:

  bash                 eval "$(steppe completion bash)" in ~/.bashrc
  zsh                  eval "$(steppe completion zsh)" in ~/.zshrc
  fish                 steppe completion fish | source in ~/.config/fish/config.fish`,
  flags: {},
  keepUnknown: true,
  async run({ names: [shell = ""] }) {
    const script = SCRIPTS[shell];
    if (script === undefined) throw new UsageError("say bash, zsh or fish");
    print(script);
    return 0;
  },
});

package complete

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// Command is the hidden first argument with which the scripts call ottla.
const Command = "__complete"

// Cmd is 'ottla completion'.
type Cmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish."`
}

// Help is the long text of --help.
func (*Cmd) Help() string {
	return `Tab then completes commands, flags, and the names of topics, groups and profiles.
Add one line to the file that your shell reads at start:

    eval "$(ottla completion bash)"    in ~/.bashrc
    eval "$(ottla completion zsh)"     in ~/.zshrc, after compinit
    ottla completion fish | source     in ~/.config/fish/config.fish`
}

// Run prints the script.
func (c *Cmd) Run(io cli.Streams) error {
	_, err := fmt.Fprint(io.Out, scripts[c.Shell])
	return err
}

// scripts never let the shell expand a candidate: other people choose the names of groups. Without candidates they
// complete file names.
var scripts = map[string]string{
	"bash": `_ottla() {
  local word
  COMPREPLY=()
  while IFS= read -r word; do
    COMPREPLY+=("$word")
  done < <(ottla __complete bash "${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
}
complete -o default -F _ottla ottla
`,
	"zsh": `#compdef ottla
_ottla() {
  local -a found
  found=(${(f)"$(ottla __complete zsh "${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX" 2>/dev/null)"})
  if (( $#found )); then compadd -- $found; else _files; fi
}
if [[ $funcstack[1] == _ottla ]]; then _ottla; else compdef _ottla ottla; fi
`,
	"fish": `function __ottla_complete
    set -l found (ottla __complete fish (commandline -cp | string collect) 2>/dev/null)
    if set -q found[1]
        printf '%s\n' $found
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c ottla -f -a '(__ottla_complete)'
`,
}

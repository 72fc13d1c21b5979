#compdef quorate
# Zsh completion for quorate. Save it as _quorate in a directory in $fpath.
#
# Or load it after compinit with: source <(quorate completion zsh)

# Each command has a function that lists its subcommands and options.
@PLACES@
# Asks quorate for the IDs and names that fit here, newest first. The optional argument is the option being completed.
_quorate_asked() {
  local -a asked=(${(f)"$(quorate __candidates "${(@)typed}" "$@" 2>/dev/null)"})
  compadd -V asked -a asked
}

_quorate_asked_or_folders() {
  _quorate_asked
  _files -/
}

_quorate() {
  # Save the words before the cursor, because the nested functions see only part of the line.
  local -a typed=("${(@)words[2,CURRENT-1]}")
  _quorate_at "$@"
}

if [[ ${funcstack[1]-} == _quorate ]]; then
  _quorate "$@"
else
  compdef _quorate quorate
fi

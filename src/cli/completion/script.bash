# Bash completion for quorate. Load it with: source <(quorate completion bash)
#
# Or save it in /etc/bash_completion.d, or as ~/.local/share/bash-completion/completions/quorate

_quorate() {
    local at='' awaiting='' word i cur=${COMP_WORDS[COMP_CWORD]} IFS=$' \t\n'
    local commands='' options='' arguments='' named=()
    COMPREPLY=()
    for ((i = 1; i < COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}
        case $word in
            # Bash may split "=" into its own word. The option before it still needs a value.
            =) continue ;;
            -*=*) awaiting='' ;;
            -*)
                word=${word#-}
                word=${word#-}
                case $word in
                    @TAKES_VALUE@) awaiting=$word ;;
                    *) awaiting='' ;;
                esac
                ;;
            *)
                if [[ -n $awaiting ]]; then
                    awaiting=''
                else
                    case "$at $word" in
                        @DEEPER@) at="${at:+$at }$word" ;;
                    esac
                fi
                ;;
        esac
    done
    # Handle -out=FILE when bash does not split at "=".
    if [[ -z $awaiting && $cur == -*=* ]]; then
        word=${cur%%=*}
        word=${word#-}
        awaiting=${word#-}
        named=("-$awaiting")
        cur=${cur#*=}
    fi
    [[ $cur != = ]] || cur=''
    if [[ -n $awaiting ]]; then
        case $awaiting in
            @FILES@) _quorate_paths -f ;;
            @FOLDERS@) _quorate_paths -d ;;
            @ASKED@) _quorate_asked "$1" "${named[@]}" ;;
        esac
        return
    fi
    case $at in
@PLACES@
    esac
    if [[ $cur == -* ]]; then
        # Options also accept two dashes.
        [[ $cur != --* ]] || options="-${options// -/ --}"
        COMPREPLY=($(compgen -W "$options" -- "$cur"))
        return
    fi
    case $arguments in
        files) _quorate_paths -f ;;
        folders) _quorate_paths -d ;;
        asked) _quorate_asked "$1" ;;
        asked-or-folders)
            _quorate_asked "$1"
            _quorate_paths -d
            ;;
        '') COMPREPLY=($(compgen -W "$commands" -- "$cur")) ;;
        *) COMPREPLY=($(compgen -W "$arguments" -- "$cur")) ;;
    esac
}

# Asks quorate for the IDs and names that fit here, newest first. They contain nothing that a shell would expand. The
# optional second argument is the option that the current word starts with.
_quorate_asked() {
    COMPREPLY+=($(compgen -W "$("$1" __candidates "${COMP_WORDS[@]:1:COMP_CWORD-1}" "${@:2}" 2>/dev/null)" -- "$cur"))
    compopt -o nosort 2>/dev/null
}

_quorate_paths() {
    local IFS=$'\n'
    COMPREPLY+=($(compgen "$1" -- "$cur"))
    compopt -o filenames 2>/dev/null
}

complete -F _quorate quorate

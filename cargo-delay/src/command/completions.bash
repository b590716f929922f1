
# Bash has one function for each command. Cargo's forwards to plugins only from bash-completion 2.12, so wrap it.
if ! complete -p cargo &>/dev/null && declare -F _completion_loader >/dev/null; then
    _completion_loader cargo
fi
if [[ $(complete -p cargo 2>/dev/null) =~ -F\ ([^ ]+) && ${BASH_REMATCH[1]} != _cargo_or_delay ]]; then
    _cargo_without_delay=${BASH_REMATCH[1]}
fi

_cargo_or_delay() {
    local at=1
    [[ ${COMP_WORDS[1]} == +* ]] && at=2
    if [[ $COMP_CWORD -gt $at && ${COMP_WORDS[at]} == delay ]]; then
        _cargo_delay "$@"
    elif [[ -n ${_cargo_without_delay-} ]]; then
        "$_cargo_without_delay" "$@"
    fi
}

complete -r cargo_delay
complete -o bashdefault -o default -F _cargo_or_delay cargo
complete -o bashdefault -o default -F _cargo_delay cargo-delay

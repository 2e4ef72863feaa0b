#compdef braid
# Zsh completion for braid. The program supplies the candidates; without any, Zsh completes a file name.
_braid() {
  local -a candidates
  compset -P 1 '--*=' && candidates=("${IPREFIX%=}")
  candidates=(${(f)"$(${(Q)~words[1]} --complete "${(@Q)words[2,CURRENT-1]}" $candidates "$PREFIX" 2>/dev/null)"})
  if (( $#candidates )); then
    candidates=("${(@)candidates/$'\t'/:}")
    candidates=("${(@)candidates%:}")
    _describe braid candidates
  else
    _files
  fi
}
if [[ $funcstack[1] == _braid ]]; then _braid "$@"; else compdef _braid braid; fi

# Bash completion for braid. The program supplies the candidates; without any, Bash completes a file name.
_braid() {
  local candidate program=$1
  [[ $program == '~/'* ]] && program=$HOME/${program#'~/'}
  COMPREPLY=()
  while IFS=$'\t' read -r candidate _; do
    COMPREPLY+=("$candidate")
  done < <("$program" --complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" "$2" 2>/dev/null)
}
complete -o default -F _braid braid

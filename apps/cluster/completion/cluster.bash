# bash completion for @program@
_@program@() {
  local word
  COMPREPLY=()
  while IFS=$'\t' read -r word _; do
    case $word in
      :files) compopt -o default ;;
      :directories) compopt -o dirnames ;;
      *) COMPREPLY+=("$word") ;;
    esac
  done < <("${1/#\~/$HOME}" __complete "${COMP_LINE:0:COMP_POINT}" </dev/null 2>/dev/null || echo :files)
}
complete -F _@program@ @program@

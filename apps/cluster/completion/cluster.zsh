#compdef @program@
_@program@() {
  local line typed="${words[1,CURRENT-1]} $PREFIX" result=1
  local -a found
  compset -P 1 '--[^=]#='
  for line in ${(f)"$(${~words[1]} __complete "$typed" </dev/null 2>/dev/null || echo :files)"}; do
    case $line in
      :files) _files && result=0 ;;
      :directories) _files -/ && result=0 ;;
      *) found+=("${line/$'\t'/:}") ;;
    esac
  done
  _describe @program@ found || return result
}
# This file is either loaded from $fpath as the function itself, or sourced.
if [[ $funcstack[1] == _@program@ ]]; then _@program@ "$@"; else compdef _@program@ @program@; fi

# shellcheck shell=bash
# Finds the clang tools. Each function prints a program, or fails if there is none.

# Other versions format some of the sources differently. fetch.py installs the last candidate.
find_clang_format() {
  local program
  for program in clang-format-14 clang-format \
      "${CLUSTER_ACCEPTANCE_CACHE:-${HOME:-}/.cache/cluster-acceptance}/clang-format-14/bin/clang-format"; do
    [[ "$("$program" --version 2>/dev/null)" == *"version 14."* ]] && echo "$program" && return
  done
  return 1
}

# Takes the newest clang whose libFuzzer runtime is installed.
find_fuzz_compiler() {
  local program
  for program in $(compgen -c clang++ | sort -urV); do
    echo 'extern "C" int LLVMFuzzerTestOneInput() { return 0; }' |
      "$program" -fsanitize=fuzzer -x c++ - -o /dev/null 2>/dev/null && echo "$program" && return
  done
  return 1
}

# Takes the clang that the project is tested with, if it works with this machine's standard library.
find_demo_compiler() {
  printf '#include <chrono>\n#include <ranges>\nint main() {}\n' |
    clang++-22 -std=c++23 -x c++ - -o /dev/null 2>/dev/null && echo clang++-22
}

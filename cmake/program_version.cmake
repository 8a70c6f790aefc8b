# A script for `cmake -P`: writes the source file ${output}, which names ${version} and the commit of ${source}.
file(STRINGS ${source}/cmake/commit.txt commit REGEX "^[0-9a-f]+$")  # `git archive` fills it in.
if(NOT commit AND EXISTS ${source}/.git)
  execute_process(COMMAND git -C ${source} rev-parse --verify --quiet HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
endif()
if(commit)
  string(SUBSTRING ${commit} 0 8 commit)
  string(APPEND version +${commit})
endif()
file(CONFIGURE OUTPUT ${output} @ONLY CONTENT [[
#include "program_version.hpp"

const char* cluster::app::program_version() { return "@version@"; }
]])

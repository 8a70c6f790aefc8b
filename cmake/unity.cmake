# Unity builds compile several sources of a target as one. What they use of the standard library's and our own templates
# is then compiled once.

# `tools/test --quick` sets these lists of files, and a complete run empties them.
set(CLUSTER_EDITED "" CACHE STRING "With CLUSTER_UNITY: sources that have left their group")
set(CLUSTER_ADDED "" CACHE STRING "With CLUSTER_UNITY: sources that have not joined a group yet")
mark_as_advanced(CLUSTER_EDITED CLUSTER_ADDED)

# cluster_unity(TARGET): with CLUSTER_UNITY, makes groups from the sources that have no UNITY_GROUP yet. An
# edited source, or one below a folder of CLUSTER_SINGLE, is compiled alone. Its place stays empty, so that the other
# groups need no new compilation.
function(cluster_unity target)
  if(NOT CLUSTER_UNITY)
    return()
  endif()
  set(size 40)  # Larger groups shorten a clean build a little, and delay the first edit of a file.
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.(cpp|cc|c\\+\\+)$")
  set(place 0)
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source OUTPUT_VARIABLE name)
    cmake_path(RELATIVE_PATH name BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    get_source_file_property(group ${source} UNITY_GROUP)
    if(group STREQUAL "NOTFOUND" AND NOT name IN_LIST CLUSTER_ADDED)
      math(EXPR group "${place} / ${size}")
      math(EXPR place "${place} + 1")
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
    endif()
    foreach(single IN LISTS CLUSTER_SINGLE CLUSTER_EDITED CLUSTER_ADDED)
      cmake_path(IS_PREFIX single ${name} is_single)
      if(is_single)
        set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
      endif()
    endforeach()
  endforeach()
endfunction()

# For installations and subprojects: copies the headers that only programs for earlier versions need from ${source} to
# ${into}/cluster. Their includes of src/x.hpp become cluster/internal/x.hpp, so that the package needs no further
# include path, on which it could hide a program's own headers.
file(GLOB_RECURSE stale "${into}/*")
file(GLOB headers RELATIVE "${source}/include/compat/cluster" "${source}/include/compat/cluster/*.hpp")
list(TRANSFORM headers PREPEND include/compat/cluster/)
file(GLOB model RELATIVE "${source}" "${source}/src/model/*.hpp")
foreach(header IN LISTS headers model ITEMS
        include/cluster/compat.hpp
        src/base/bytes/secret_box.hpp
        src/base/fields.hpp
        src/base/ref.hpp
        src/base/task/task_class_words.hpp
        src/base/type_list.hpp
        src/registry/state/cluster_state.hpp
        src/registry/state/command_codec.hpp
        src/registry/state/table.hpp
        src/registry/state/tables.hpp
        src/registry/state/tasks_of_agents.hpp)
  file(READ "${source}/${header}" text)
  string(REGEX REPLACE "(include[ (])\"(base|model|registry)/" "\\1\"cluster/internal/\\2/" text "${text}")
  string(REGEX REPLACE "^(include/compat|include)/" "" to "${header}")
  string(REGEX REPLACE "^src/" "cluster/internal/" to "${to}")
  # An unchanged file keeps its time, so that nothing is compiled again.
  file(CONFIGURE OUTPUT "${into}/${to}" CONTENT "@text@" @ONLY)
  list(REMOVE_ITEM stale "${into}/${to}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${source}/${header}")
endforeach()
if(stale)
  file(REMOVE ${stale})
endif()

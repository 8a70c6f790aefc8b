# For installations and subprojects: copies the headers that only programs for earlier versions need from ${source} to
# ${into}/cluster. Their includes of src/x.hpp become cluster/internal/x.hpp, so that the package needs no further
# include path, on which it could hide a program's own headers.
cmake_policy(VERSION 3.25)  # Installation scripts start with the oldest policies.
file(GLOB_RECURSE stale "${into}/*")
file(GLOB headers RELATIVE "${source}/include/compat/cluster" "${source}/include/compat/cluster/*.hpp")
list(TRANSFORM headers PREPEND include/compat/cluster/)
file(GLOB model RELATIVE "${source}" "${source}/src/api/model/*.hpp")
list(APPEND headers ${model} include/cluster/compat.hpp src/master/state/command_codec.hpp)
set(pending ${headers})
while(pending)
  list(POP_FRONT pending header)
  file(READ "${source}/${header}" text)
  # The private headers that it includes are copied too.
  string(REGEX MATCHALL "include \"(base|api|registry|master)/[^\"]+" included "${text}")
  list(TRANSFORM included REPLACE "^include \"" src/)
  list(REMOVE_ITEM included ${headers})
  list(APPEND headers ${included})
  list(APPEND pending ${included})
  string(REGEX REPLACE "(include[ (])\"(base|api|registry|master)/" "\\1\"cluster/internal/\\2/" text "${text}")
  string(REGEX REPLACE "^(include/compat|include)/" "" to "${header}")
  string(REGEX REPLACE "^src/" "cluster/internal/" to "${to}")
  # An unchanged file keeps its time, so that nothing is compiled again.
  file(CONFIGURE OUTPUT "${into}/${to}" CONTENT "@text@" @ONLY)
  list(REMOVE_ITEM stale "${into}/${to}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${source}/${header}")
endwhile()
if(stale)
  file(REMOVE ${stale})
endif()

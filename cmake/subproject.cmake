# Gives a parent project (add_subdirectory, FetchContent) what find_package(cluster) would give it.

# The headers of earlier versions, in their installed form, which does not need src/ on the include path.
block()
  set(source ${PROJECT_SOURCE_DIR})
  set(into ${PROJECT_BINARY_DIR}/compat)
  include(${CMAKE_CURRENT_LIST_DIR}/compat_headers.cmake)
endblock()
# They declare the masters' state. A program contains it only if it uses it.
target_link_libraries(cluster_registry INTERFACE $<BUILD_INTERFACE:cluster_master_state>)

if(TARGET cluster_supervisor)
  add_dependencies(cluster_agent_core cluster_supervisor)
  set(cluster_SUPERVISOR $<TARGET_FILE:cluster_supervisor> CACHE INTERNAL "The program that runs an agent's tasks")
endif()

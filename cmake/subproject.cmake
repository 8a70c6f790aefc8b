# Gives a parent project (add_subdirectory, FetchContent) what find_package(cluster) would give it.
if(TARGET cluster_supervisor)
  add_dependencies(cluster_agent_core cluster_supervisor)
  set(cluster_SUPERVISOR $<TARGET_FILE:cluster_supervisor> CACHE INTERNAL "The program that runs an agent's tasks")
endif()

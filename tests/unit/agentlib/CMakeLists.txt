if(TARGET cluster_supervisor)
  cluster_test(unit_agentlib SOURCES *.cpp LINK cluster::agentlib cluster::net TIMEOUT 120)
  cluster_test_paths(unit_agentlib
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>"
    "CLUSTER_TEST_DATA=${CMAKE_CURRENT_SOURCE_DIR}/data")
  add_dependencies(unit_agentlib cluster_supervisor)
  cluster_test(unit_agent_modules SOURCES modules/*.cpp LINK cluster::agentlib cluster::net)
  cluster_test_paths(unit_agent_modules "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_agent_modules cluster_supervisor)
  cluster_test(unit_container SOURCES container/*.cpp LINK cluster::agentlib TIMEOUT 120)
  cluster_test_paths(unit_container
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  if(CLUSTER_SANITIZE)
    target_compile_definitions(unit_container PRIVATE CLUSTER_TEST_SANITIZED)
  endif()
  add_dependencies(unit_container cluster_supervisor)
endif()

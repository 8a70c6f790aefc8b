if(TARGET cluster_supervisor)
  add_executable(test_executor program/test_executor.cpp)
  target_link_libraries(test_executor PRIVATE cluster_options cluster::executor)
  cluster_precompiled(test_executor cluster_precompiled_program)
  cluster_test(unit_executor SOURCES *.cpp LINK cluster::executor cluster::agentlib TIMEOUT 60)
  cluster_test_paths(unit_executor
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>"
    "CLUSTER_TEST_EXECUTOR=$<TARGET_FILE:test_executor>")
  add_dependencies(unit_executor cluster_supervisor test_executor)
endif()

# The seeds that have failed before are a test. `sim_run_seeds` runs any other seeds.
cluster_test(sim SOURCES *_test.cpp LINK cluster::sim TIMEOUT 300)
cluster_test_paths(sim "CLUSTER_SEEDS=${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt")

add_executable(sim_run_seeds run_seeds.cpp)
target_link_libraries(sim_run_seeds PRIVATE cluster_options cluster::sim)
cluster_precompiled(sim_run_seeds cluster_precompiled_program)

# A few seeds of each workload, which tests/quick.txt can name. `env` lets ctest list them before the program is built.
foreach(entry log:20 keys:10 proposals:10 tasks:4 services:3 schedules:2 volumes:2 applications:2 combined:1)
  string(REGEX MATCH "(.+):(.+)" entry ${entry})
  add_test(NAME seeds_${CMAKE_MATCH_1} COMMAND env $<TARGET_FILE:sim_run_seeds> 1 ${CMAKE_MATCH_2} ${CMAKE_MATCH_1})
  set_tests_properties(seeds_${CMAKE_MATCH_1} PROPERTIES TIMEOUT 900 PROCESSORS 2)
endforeach()

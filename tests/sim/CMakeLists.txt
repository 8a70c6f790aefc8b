# The seeds that have failed before are a test. `sim_run_seeds` runs any other seeds.
cluster_test(sim SOURCES *_test.cpp LINK cluster::sim TIMEOUT 300)
cluster_test_paths(sim "CLUSTER_SEEDS=${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt")

add_executable(sim_run_seeds run_seeds.cpp)
target_link_libraries(sim_run_seeds PRIVATE cluster_options cluster::sim)
cluster_precompiled(sim_run_seeds cluster_precompiled_program)

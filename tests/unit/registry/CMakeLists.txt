cluster_test(unit_registry SOURCES *.cpp LINK cluster::master_replica cluster::wire TIMEOUT 400)
cluster_test_paths(unit_registry "CLUSTER_TEST_FOLDER=${CMAKE_CURRENT_SOURCE_DIR}")

cluster_test(unit_jobfile SOURCES *.cpp LINK cluster::jobfile)
cluster_test_paths(unit_jobfile "CLUSTER_EXAMPLES=${PROJECT_SOURCE_DIR}/examples")

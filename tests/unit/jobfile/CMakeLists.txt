cluster_test(unit_jobfile SOURCES *.cpp LINK cluster::jobfile)
target_compile_definitions(unit_jobfile PRIVATE CLUSTER_EXAMPLES="${PROJECT_SOURCE_DIR}/examples")

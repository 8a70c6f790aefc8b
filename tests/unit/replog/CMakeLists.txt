cluster_test(unit_replog SOURCES *.cpp LINK cluster::replog TIMEOUT 180)
if(TARGET unit_replog)
  cluster_test_paths(unit_replog "CLUSTER_DOCS=${PROJECT_SOURCE_DIR}/docs")
endif()

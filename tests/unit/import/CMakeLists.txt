# Files of other systems become job files: src/adapters/import.
if(TARGET cluster_import)
  cluster_test(unit_import SOURCES *.cpp LINK cluster_import)
  cluster_test_paths(unit_import "CLUSTER_DOCS=${PROJECT_SOURCE_DIR}/docs")
endif()

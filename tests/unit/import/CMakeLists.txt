# Files of other systems become job files: src/adapters/import.
if(TARGET cluster_import)
  cluster_test(unit_import SOURCES *.cpp LINK cluster_import)
  target_compile_definitions(unit_import PRIVATE CLUSTER_DOCS="${PROJECT_SOURCE_DIR}/docs")
endif()

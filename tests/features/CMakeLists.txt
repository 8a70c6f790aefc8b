# Each program links only one feature's library, with what that declares. GNU ld, unlike mold, fails if a library uses
# one that it does not declare.
if(NOT TARGET cluster_supervisor)
  return()
endif()
foreach(feature core ${cluster_features})
  cluster_test(feature_${feature} SOURCES ${feature}_test.cpp LINK cluster::node_${feature})
  cluster_test_paths(feature_${feature} "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(feature_${feature} cluster_supervisor)
  if(NOT CLUSTER_SANITIZE)
    target_link_options(feature_${feature} PRIVATE -fuse-ld=bfd)
  endif()
endforeach()

cluster_test(feature_mixed SOURCES missing_test.cpp mixed_test.cpp LINK cluster::node cluster::testing TIMEOUT 300)
cluster_test_paths(feature_mixed "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
add_dependencies(feature_mixed cluster_supervisor)

if(TARGET wordcount)
  add_test(NAME "feature_link_map" COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_link_map.py $<TARGET_FILE:wordcount>.map
           ${PROJECT_BINARY_DIR})
  set_tests_properties(feature_link_map PROPERTIES ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()

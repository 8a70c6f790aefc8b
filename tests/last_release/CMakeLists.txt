if(TARGET cluster_program AND TARGET cluster_c AND CLUSTER_ADAPTERS AND NOT CLUSTER_SANITIZE)
  add_test(NAME last_release COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_last_release.py
           ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER} -v)
  set_tests_properties(last_release PROPERTIES TIMEOUT 1800 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()

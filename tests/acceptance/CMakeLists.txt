# Real clients that take under a minute. They are skipped if tools/setup has not installed them
# before: tests download nothing.
if(NOT TARGET cluster_program OR NOT CLUSTER_ADAPTERS OR CLUSTER_SANITIZE)
  return()
endif()
foreach(client mesos-go marathon dask)
  set(name "acceptance: ${client} works with the cluster")
  add_test(NAME ${name} COMMAND /usr/bin/python3 ${PROJECT_SOURCE_DIR}/tools/acceptance ${client} --offline
                                --build ${PROJECT_BINARY_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT 400 SKIP_RETURN_CODE 77 PROCESSORS 2)
endforeach()

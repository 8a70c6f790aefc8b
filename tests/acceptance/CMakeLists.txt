# Real clients that take under a minute. They are skipped if tools/setup has not installed them
# before: tests download nothing.
if(NOT TARGET cluster_program OR NOT CLUSTER_ADAPTERS OR CLUSTER_SANITIZE)
  return()
endif()
function(cluster_acceptance_test client place)
  set(name "acceptance: ${client} works with ${place}")
  add_test(NAME ${name} COMMAND /usr/bin/python3 ${PROJECT_SOURCE_DIR}/tools/acceptance ${client} --offline
                                --build ${PROJECT_BINARY_DIR} ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 400 SKIP_RETURN_CODE 77 PROCESSORS 2)
endfunction()
cluster_acceptance_test(dask "the cluster")
cluster_acceptance_test(marathon "the cluster" --cluster local)
cluster_acceptance_test(mesos-go "the cluster" --cluster local)
cluster_acceptance_test(mesos-go "a secure cluster" --cluster secure)

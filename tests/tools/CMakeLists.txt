# Tests of the tools: each check finds the errors that it is meant for, and no others.
add_test(NAME "tools: the checks find what they are there for"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_checks.py)
add_test(NAME "tools: each tool explains itself and refuses what it does not know"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_scripts.py)
add_test(NAME "tools: the documentation shows what is there"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_docs.py)
if(TARGET master_bench AND NOT CLUSTER_SANITIZE)
  add_test(NAME "tools: benchmarks leave the files in the directory that they are given"
           COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_benches.py
                   $<TARGET_FILE_DIR:master_bench>)
  set_tests_properties("tools: benchmarks leave the files in the directory that they are given" PROPERTIES TIMEOUT 300)
endif()

# Tests of the tools: each check finds the errors that it is meant for, and no others.
add_test(NAME "tools: the checks find what they are there for"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_checks.py -v)
add_test(NAME "tools: each tool explains itself and refuses what it does not know"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_scripts.py -v)
add_test(NAME "tools: set-up installs what is needed and leaves no server"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_setup.py -v)
add_test(NAME "tools: the generated bindings match the headers"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_bindings.py -v)
add_test(NAME "tools: results of benchmarks are parsed and rendered"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_bench_page.py -v)
add_test(NAME "tools: a change selects the tests that it can affect"
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_affected.py -v)
add_test(NAME "tools: the demo estimates its remaining time from recorded costs"
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_demo_progress.py -v)
if(CLUSTER_APPS AND CLUSTER_ADAPTERS AND CLUSTER_BINDINGS AND NOT CLUSTER_SANITIZE)
  set(complete_build ${PROJECT_BINARY_DIR})
endif()
add_test(NAME "tools: a quick run builds and tests what is near a change"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_quick.py ${complete_build})
add_test(NAME "tools: a release names its commit, and its acceptance runs resume"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_release.py -v)
add_test(NAME "tools: the workers of the Spark example follow its demand"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_spark_example.py -v)
add_test(NAME "tools: a test program that fails at its start is noticed"
         COMMAND /usr/bin/env Catch2_DIR=${Catch2_DIR} python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_discovery.py -v)
add_test(NAME "tools: tests get each free port only once"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_ports.py -v)
get_directory_property(link_options LINK_OPTIONS)
add_test(NAME "tools: a program loads wherever its code ends"
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_linker.py ${CMAKE_CXX_COMPILER} ${link_options})
add_executable(skip_probe skip_probe.cpp)
target_link_libraries(skip_probe PRIVATE catch_main cluster_base cluster_options)
cluster_precompiled(skip_probe cluster_precompiled_test)
add_test(NAME "tools: a skipped C++ case says why and hides no failure"
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_skips.py $<TARGET_FILE:skip_probe>)
if(TARGET cluster_program)
  add_test(NAME "tools: the manual agrees with the program"
           COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_manual.py
                   $<TARGET_FILE:cluster_program>)
  set_tests_properties("tools: the manual agrees with the program" PROPERTIES TIMEOUT 600)
endif()
add_test(NAME "tools: the documentation shows what is there"
         COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_docs.py -v)
if(TARGET service_bench AND NOT CLUSTER_SANITIZE)
  add_test(NAME "tools: benchmarks leave the files in the directory that they are given"
           COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_benches.py
                   $<TARGET_FILE_DIR:service_bench>)
  set_tests_properties("tools: benchmarks leave the files in the directory that they are given" PROPERTIES TIMEOUT 300)
endif()

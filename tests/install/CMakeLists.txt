# Tests each way to install, from a directory from which the source tree is not visible.
function(install_test name script)
  add_test(NAME "install: ${name}"
    COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/${script}
            ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR} ${ARGN})
  # Only against a hang: these tests compile, possibly with an empty cache, beside other tests on a slow machine.
  set_tests_properties("install: ${name}" PROPERTIES TIMEOUT 1800)
endfunction()

install_test("an outside project builds and runs on the installed package" test_install.py ${CMAKE_CXX_COMPILER})
if(TARGET cluster_program AND TARGET cluster_c AND NOT CLUSTER_SANITIZE)
  install_test("Debian packages are made, installed and used" test_packages.py)
  install_test("pip installs from a git URL" test_pip.py)
  install_test("the tarball runs from any directory" test_tarball.py)
  install_test("a subproject and the demo build only what they use" test_subproject.py ${CMAKE_CXX_COMPILER})
endif()

# Tests each way to install, from a directory from which the source tree is not visible.
function(install_test name script timeout)
  add_test(NAME "install: ${name}"
    COMMAND /usr/bin/env PYTHONDONTWRITEBYTECODE=1 python3 ${CMAKE_CURRENT_SOURCE_DIR}/${script}
            ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR} ${ARGN})
  set_tests_properties("install: ${name}" PROPERTIES TIMEOUT ${timeout})
endfunction()

install_test("an outside project builds and runs on the installed package" test_install.py 1200 ${CMAKE_CXX_COMPILER})
if(TARGET cluster_program AND TARGET cluster_c AND NOT CLUSTER_SANITIZE)
  install_test("Debian packages are made, installed and used" test_packages.py 900)
  install_test("pip installs from a git URL" test_pip.py 1800)
  install_test("the tarball runs from any directory" test_tarball.py 400)
  install_test("a subproject and the demo build only what they use" test_subproject.py 900 ${CMAKE_CXX_COMPILER})
endif()

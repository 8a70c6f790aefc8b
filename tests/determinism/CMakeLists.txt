# The same entries must give the same state with every compiler: with this one and, if available,
# with clang++. tools/determinism compiles the deterministic sources a second time.
add_executable(state_digest state_digest.cpp)
target_link_libraries(state_digest PRIVATE cluster_master_state cluster_options)
target_include_directories(state_digest PRIVATE ${PROJECT_SOURCE_DIR})
cluster_precompiled(state_digest cluster_precompiled_program)
cluster_cold(state_digest)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_program(CLUSTER_OTHER_COMPILER NAMES clang++-22)
if(CLUSTER_OTHER_COMPILER AND NOT CLUSTER_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_test(NAME determinism
           COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/determinism
                   --program $<TARGET_FILE:state_digest> --compiler ${CLUSTER_OTHER_COMPILER}
                   --build ${PROJECT_BINARY_DIR})
  set_tests_properties(determinism PROPERTIES TIMEOUT 900)
elseif(NOT CLUSTER_SANITIZE)
  cluster_skipped_test(determinism "needs a build with g++, and clang++ as the second compiler")
endif()

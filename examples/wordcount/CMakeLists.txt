# The program of tools/demo.
add_executable(wordcount wordcount.cpp)
target_link_libraries(wordcount PRIVATE cluster::node_core)
target_link_options(wordcount PRIVATE -Wl,--gc-sections -Wl,-Map=$<TARGET_FILE:wordcount>.map)
# Its tasks compute, so it is optimised in every build.
target_compile_options(wordcount PRIVATE -O1 $<${is_gcc}:-Wno-maybe-uninitialized>)
# Its agent looks for the supervisor in the same folder.
set_target_properties(wordcount PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/apps/cluster)
add_dependencies(wordcount cluster_supervisor)

# The program of tools/demo.
add_executable(wordcount wordcount.cpp)
target_link_libraries(wordcount PRIVATE cluster::functions cluster::node_ca)
target_link_options(wordcount PRIVATE -Wl,--gc-sections -Wl,-Map=$<TARGET_FILE:wordcount>.map)
# Its functions compute, so it is optimised in every build.
target_compile_options(wordcount PRIVATE -O1 $<${is_gcc}:-Wno-maybe-uninitialized>)

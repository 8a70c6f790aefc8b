# Checks that a user's compiler gives no warnings for calls that omit options. The test is whether
# this compiles.
add_library(options_without_warnings OBJECT options.cpp)
target_include_directories(options_without_warnings PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_compile_features(options_without_warnings PRIVATE cxx_std_23)
target_compile_options(options_without_warnings PRIVATE -Wall -Wextra -Werror)

# How this project's own sources are compiled. These are settings of the directory, not usage requirements of targets,
# so a project that links our libraries inherits only the language standard.
if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "libcluster needs GCC 16 or clang 22, but ${CMAKE_CXX_COMPILER} has version "
                      "${CMAKE_CXX_COMPILER_VERSION}. See docs/dependencies.md")
endif()
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and the scan would preprocess each source once more.
add_library(cluster_options INTERFACE)
add_library(cluster::options ALIAS cluster_options)
target_compile_features(cluster_options INTERFACE cxx_std_23)

set(is_cxx $<COMPILE_LANGUAGE:CXX>)
set(is_gcc $<COMPILE_LANG_AND_ID:CXX,GNU>)
set(is_clang $<COMPILE_LANG_AND_ID:CXX,Clang>)

include_directories(BEFORE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include)
add_compile_definitions(_GLIBCXX_ASSERTIONS)
# A namespace of its own lets programs link another version of the JSON library.
add_compile_definitions(nlohmann=cluster_nlohmann)
add_compile_options(
  "$<${is_cxx}:-Wall;-Wextra;-Wpedantic;-Wshadow;-Wconversion;-Wno-missing-field-initializers>"
  "$<${is_gcc}:-Wno-mismatched-new-delete;-Wno-restrict>"
  $<${is_clang}:-Wno-sign-conversion>  # As in gcc, whose -Wconversion does not include it.
  $<${is_clang}:-Wno-c2y-extensions>  # Catch2 uses __COUNTER__.
  $<${is_clang}:-Wno-error=unused-private-field>
  # Nobody replaces our functions at run time, so position-independent code may inline them.
  $<${is_gcc}:-fno-semantic-interposition>)
if(CLUSTER_UNITY)  # Sources that are compiled as one see each other's private names.
  add_compile_options($<${is_cxx}:-Wno-shadow> $<${is_gcc}:-Wno-subobject-linkage>)
endif()
# Other systems have other warnings, which must not stop a first build there.
if(CLUSTER_WERROR STREQUAL "TESTED" AND NOT "${os_ID} ${os_VERSION_ID}" MATCHES "^debian 1[23]$")
  set(CLUSTER_WERROR OFF)
endif()
if(CLUSTER_WERROR)
  add_compile_options($<${is_cxx}:-Werror>)
  # These depend on inlining, and so on the members of a unity group.
  foreach(warning array-bounds free-nonheap-object maybe-uninitialized stringop-overflow stringop-overread)
    add_compile_options($<${is_gcc}:-Wno-error=${warning}>)
  endforeach()
endif()
if(CLUSTER_SANITIZE)
  add_compile_options(-fsanitize=${CLUSTER_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${CLUSTER_SANITIZE})
  if(CLUSTER_SANITIZE MATCHES thread)
    add_compile_options($<${is_gcc}:-Wno-tsan>)
  endif()
endif()

# gcc sees uninitialised variants where instrumented, or fully optimised, code has none.
if(CLUSTER_SANITIZE OR CMAKE_BUILD_TYPE STREQUAL "Release")
  add_compile_options($<${is_gcc}:-Wno-maybe-uninitialized>)
endif()

# With -O3 it also sees impossible sizes in `"x" + std::string`.
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  add_compile_options("$<${is_gcc}:-Wno-stringop-overflow;-Wno-stringop-overread>")
endif()

# This lets a program that links with --gc-sections drop the functions that it does not use. Libraries always have it.
set(cluster_section_flags -ffunction-sections -fdata-sections)
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  add_compile_options(${cluster_section_flags})
endif()

# cluster_shipped(TARGET): it runs on machines without the compiler, whose libstdc++ is older, so it contains its own.
# The system's libraries that it loads use the system's copy. They must not call the target's instances of templates such
# as std::call_once, which belong to the other copy, so the target exports no C++ symbols. Libraries have their own lists.
function(cluster_shipped target)
  if(NOT CLUSTER_SANITIZE)
    target_link_options(${target} PRIVATE -static-libstdc++
      $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:LINKER:--version-script=${PROJECT_SOURCE_DIR}/cmake/no_exports.map>)
  endif()
endfunction()

find_program(CLUSTER_MOLD mold)
if(CLUSTER_MOLD AND NOT CLUSTER_FUZZ AND NOT CMAKE_CROSSCOMPILING)
  # As with GNU ld, the data begins on a page of its own. Otherwise mold 1.10 can put thread-local variables just before
  # that page, where nothing is mapped, and the program does not load (https://github.com/rui314/mold/issues/1151).
  add_link_options(-fuse-ld=mold -Wl,-z,separate-code)
endif()
find_program(CLUSTER_CCACHE ccache)
if(CLUSTER_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The sloppiness is what ccache asks for before it caches a file that uses a precompiled header. With the other
  # two, a clone in another folder finds what was compiled in this one. Huge pages spare the compiler page faults.
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
    CCACHE_SLOPPINESS=pch_defines,time_macros GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ${CLUSTER_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
endif()
include(${CMAKE_CURRENT_LIST_DIR}/compile_time.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/precompiled.cmake)

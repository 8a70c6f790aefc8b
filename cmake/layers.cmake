# One static library per layer: cluster_layer(replog LINK cluster::runtime PRIVATE lmdb) takes every .cpp
# of its folder and the folders below it. Targets are cluster_<name>, with the alias cluster::<name>. An INTERNAL one is
# only for this project's programs, and is not installed. For COLD, see compile_time.cmake.

add_library(cluster_options INTERFACE)
add_library(cluster::options ALIAS cluster_options)
target_compile_features(cluster_options INTERFACE cxx_std_20)
target_compile_definitions(cluster_options INTERFACE
  $<BUILD_INTERFACE:_GLIBCXX_ASSERTIONS>)
target_compile_options(cluster_options INTERFACE
  $<BUILD_INTERFACE:-Wall;-Wextra;-Wpedantic;-Wshadow;-Wconversion;-Wno-mismatched-new-delete;-Wno-restrict;-Wno-missing-field-initializers>
  # Nobody replaces our functions at run time, so position-independent code may inline them.
  $<BUILD_INTERFACE:$<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>>
  # Several sources as one: what is another file's own is not shadowed, nor seen by anybody else.
  $<$<BOOL:${CLUSTER_UNITY}>:$<BUILD_INTERFACE:-Wno-shadow;-Wno-subobject-linkage>>
  $<$<BOOL:${CLUSTER_WERROR}>:$<BUILD_INTERFACE:-Werror>>)
if(CLUSTER_SANITIZE)
  add_compile_options(-fsanitize=${CLUSTER_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${CLUSTER_SANITIZE})
  if(CLUSTER_SANITIZE MATCHES thread)
    add_compile_options(-Wno-tsan)
  endif()
endif()

# gcc 12 sees uninitialised variants where instrumented, or fully optimised, code has none.
if(CLUSTER_SANITIZE OR CMAKE_BUILD_TYPE STREQUAL "Release")
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-maybe-uninitialized>)
endif()

find_program(CLUSTER_MOLD mold)
if(CLUSTER_MOLD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_link_options(-fuse-ld=mold)
endif()
find_program(CLUSTER_CCACHE ccache)
if(CLUSTER_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The sloppiness is what ccache asks for before it caches a file that uses a precompiled header. With the other
  # two, a clone in another folder finds what was compiled in this one.
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
    CCACHE_SLOPPINESS=pch_defines,time_macros ${CLUSTER_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
endif()
include(${CMAKE_CURRENT_LIST_DIR}/compile_time.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/precompiled.cmake)

# cluster_unity(TARGET [SIZE]): with CLUSTER_UNITY, compiles up to SIZE sources of a target as one. What several sources
# use of the standard library's and our own templates is then compiled once. Sources below a folder of CLUSTER_SINGLE
# are still compiled one by one.
function(cluster_unity target)
  if(NOT CLUSTER_UNITY)
    return()
  endif()
  set(size 80)
  if(ARGC GREATER 1)
    set(size ${ARGV1})
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE ${size})
  get_target_property(sources ${target} SOURCES)
  foreach(folder IN LISTS CLUSTER_SINGLE)
    set(inside ${sources})
    list(FILTER inside INCLUDE REGEX "^${PROJECT_SOURCE_DIR}/${folder}/")
    if(inside)
      set_source_files_properties(${inside} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    endif()
  endforeach()
endfunction()

function(cluster_layer name)
  cmake_parse_arguments(ARG "INTERNAL;COLD" "" "LINK;PRIVATE;EXCLUDE" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  foreach(excluded IN LISTS ARG_EXCLUDE)
    list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${excluded})
  endforeach()
  add_library(cluster_${name} STATIC ${sources})
  add_library(cluster::${name} ALIAS cluster_${name})
  set_target_properties(cluster_${name} PROPERTIES EXPORT_NAME ${name} POSITION_INDEPENDENT_CODE ON)
  cluster_unity(cluster_${name})
  target_include_directories(cluster_${name} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src>
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include/compat>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_link_libraries(cluster_${name} PUBLIC cluster_options ${ARG_LINK} PRIVATE ${ARG_PRIVATE})
  cluster_precompiled(cluster_${name} cluster_precompiled_library)
  if(ARG_COLD)
    cluster_cold(cluster_${name})
  endif()
  if(NOT ARG_INTERNAL)
    set_property(GLOBAL APPEND PROPERTY CLUSTER_LAYERS cluster_${name})
  endif()
endfunction()

# One static library per layer: cluster_layer(replog LINK cluster::runtime NEEDS lmdb) takes every .cpp of its folder
# and the folders below it that no earlier layer took. Targets are cluster_<name>, with the alias cluster::<name>.
#
#   LINK, PRIVATE  other layers
#   NEEDS          third-party libraries, by their names in dependencies.cmake
#   SOURCES        only these files, so that some programs can do without the rest and its libraries. The folder's next
#                  layer gets the other files.
#   ALSO           further folders, as patterns from the root
#   INTERNAL       only for this project's programs: it is not installed
#   COLD           see compile_time.cmake

# The optional features of a node: see include/cluster/node_feature.hpp.
set(cluster_features services schedules images backups volumes network ca pools teams migration)

function(cluster_layer name)
  cmake_parse_arguments(ARG "INTERNAL;COLD" "" "LINK;PRIVATE;NEEDS;SOURCES;ALSO" ${ARGN})
  if(ARG_SOURCES)
    list(TRANSFORM ARG_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ OUTPUT_VARIABLE sources)
  else()
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
    foreach(folder IN LISTS ARG_ALSO)
      file(GLOB further CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.cpp)
      list(APPEND sources ${further})
    endforeach()
    get_property(taken GLOBAL PROPERTY CLUSTER_TAKEN)
    list(REMOVE_ITEM sources ${taken})
  endif()
  set_property(GLOBAL APPEND PROPERTY CLUSTER_TAKEN ${sources})
  add_library(cluster_${name} STATIC ${sources})
  add_library(cluster::${name} ALIAS cluster_${name})
  set_target_properties(cluster_${name} PROPERTIES EXPORT_NAME ${name} POSITION_INDEPENDENT_CODE ON)
  cluster_unity(cluster_${name})
  target_include_directories(cluster_${name} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_link_libraries(cluster_${name} PUBLIC cluster_options ${ARG_LINK} PRIVATE ${ARG_PRIVATE})
  target_compile_options(cluster_${name} PRIVATE ${cluster_section_flags})
  cluster_needs(cluster_${name} PRIVATE ${ARG_NEEDS})
  cluster_precompiled(cluster_${name} cluster_precompiled_library)
  if(ARG_COLD)
    cluster_cold(cluster_${name})
  endif()
  if(NOT ARG_INTERNAL)
    set_property(GLOBAL APPEND PROPERTY CLUSTER_LAYERS cluster_${name})
  endif()
endfunction()

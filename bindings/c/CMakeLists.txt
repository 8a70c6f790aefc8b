# libcluster.so.1 exports only the functions of cluster/c.h.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
add_library(cluster_c SHARED ${sources})
add_library(cluster::c ALIAS cluster_c)
target_include_directories(cluster_c PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_include_directories(cluster_c PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(cluster_c PRIVATE cluster_gateway_base cluster_node cluster_foreign_functions cluster_executor cluster_net cluster_testing)
target_link_directories(cluster_c INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_LIBEXECDIR}/cluster>)  # As for agents.
target_link_options(cluster_c PRIVATE
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/cluster.map -Wl,--exclude-libs,ALL)
if(NOT CLUSTER_SANITIZE)
  target_link_options(cluster_c PRIVATE -Wl,--no-undefined)
endif()
cluster_shipped(cluster_c)
cluster_unity(cluster_c)
# The file is named after its ABI, not after the release.
set(header ${PROJECT_SOURCE_DIR}/include/cluster/c.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header})
file(STRINGS ${header} abi REGEX "^#define CLUSTER_ABI_VERSION ")
string(REGEX MATCH "[0-9]+" abi "${abi}")
set_target_properties(cluster_c PROPERTIES OUTPUT_NAME cluster VERSION 1.${abi}.0 SOVERSION 1
  EXPORT_NAME c CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/cluster.map)
cluster_precompiled(cluster_c cluster_precompiled_library)

install(TARGETS cluster_c EXPORT clusterTargets
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT runtime NAMELINK_COMPONENT development)
# The .pc file names the other folders relative to its own, so that a prefix can be chosen at
# installation.
file(RELATIVE_PATH up ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
configure_file(cluster.pc.in ${CMAKE_CURRENT_BINARY_DIR}/cluster.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/cluster.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)

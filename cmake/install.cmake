# `cmake --install` and the exported package: find_package(cluster), then link cluster::replog and the
# like. Public headers only; what the libraries themselves need is found by clusterConfig.cmake.
include(CMakePackageConfigHelpers)

get_property(layers GLOBAL PROPERTY CLUSTER_LAYERS)
set_target_properties(cluster_options PROPERTIES EXPORT_NAME options)
if(CLUSTER_SANITIZE)
  # Sanitized libraries can only be linked into a sanitized program.
  target_link_options(cluster_options INTERFACE
    $<INSTALL_INTERFACE:-fsanitize=${CLUSTER_SANITIZE}>)
endif()
install(TARGETS cluster_options ${layers} EXPORT clusterTargets
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/cluster
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development FILES_MATCHING PATTERN "*.hpp" PATTERN "*.h")

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/cluster)
install(EXPORT clusterTargets NAMESPACE cluster:: DESTINATION ${package_dir} COMPONENT development)
set(supervisor ${CMAKE_INSTALL_LIBEXECDIR}/cluster/cluster-supervisor)
configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/clusterConfig.cmake.in
  ${PROJECT_BINARY_DIR}/clusterConfig.cmake INSTALL_DESTINATION ${package_dir} PATH_VARS supervisor)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/clusterConfigVersion.cmake
  COMPATIBILITY AnyNewerVersion)  # A program that asks for the last release accepts this one.
install(FILES ${PROJECT_BINARY_DIR}/clusterConfig.cmake
  ${PROJECT_BINARY_DIR}/clusterConfigVersion.cmake
  DESTINATION ${package_dir} COMPONENT development)

# The programs install themselves, each in its own CMakeLists.txt.

# cluster_install_units(PROGRAM COMPONENT [EXCLUDE_FROM_ALL]): systemd's units. They name the program's path, which is
# known when it is installed.
function(cluster_install_units program component)
  file(GLOB units CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/apps/systemd/*.service.in)
  install(CODE "
    set(CLUSTER_PROGRAM ${program})
    set(CMAKE_INSTALL_FULL_BINDIR \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}\")
    set(CMAKE_INSTALL_FULL_SYSCONFDIR \"\${CMAKE_INSTALL_PREFIX}/etc\")
    if(CMAKE_INSTALL_PREFIX STREQUAL \"/usr\")
      set(CMAKE_INSTALL_FULL_SYSCONFDIR /etc)
    endif()
    set(units \"${units}\")
    foreach(unit IN LISTS units)
      cmake_path(GET unit STEM LAST_ONLY name)
      configure_file(\"\${unit}\" \"${PROJECT_BINARY_DIR}/units/\${name}\" @ONLY)
      file(INSTALL \"${PROJECT_BINARY_DIR}/units/\${name}\" DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")
    endforeach()" COMPONENT ${component} ${ARGN})
endfunction()
if(CLUSTER_APPS)
  cluster_install_units(cluster program)
endif()
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR}
  COMPONENT license)  # Which Debian has already: of no package.

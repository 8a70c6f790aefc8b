# libmesos.so: the native part of org.apache.mesos, with which frameworks in Java run on a cluster. It is loaded
# into Java programs beside unknown libraries, so it exports only JNI's functions.
find_program(CLUSTER_JAVAC javac HINTS ENV JAVA_HOME PATH_SUFFIXES bin)
set(java_home "")
if(CLUSTER_JAVAC)
  file(REAL_PATH "${CLUSTER_JAVAC}" java_home)
  cmake_path(GET java_home PARENT_PATH java_home)
  cmake_path(GET java_home PARENT_PATH java_home)
endif()
find_path(CLUSTER_JNI_INCLUDE jni.h HINTS ${java_home}/include)
if(NOT CLUSTER_JNI_INCLUDE OR CLUSTER_SANITIZE)
  message(STATUS "libmesos.so is not built: it needs a JDK with its headers (Debian's default-jdk-headless) and "
                 "no sanitizer")
  return()
endif()
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
add_library(cluster_mesos_jni SHARED ${sources})
target_include_directories(cluster_mesos_jni SYSTEM PRIVATE ${CLUSTER_JNI_INCLUDE}
  ${CLUSTER_JNI_INCLUDE}/linux)
target_include_directories(cluster_mesos_jni PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(cluster_mesos_jni PRIVATE cluster_v1client cluster_registry cluster_forming)
target_link_options(cluster_mesos_jni PRIVATE
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/mesos.map -Wl,--exclude-libs,ALL -Wl,--gc-sections
  -Wl,--as-needed -Wl,--no-undefined)
set_target_properties(cluster_mesos_jni PROPERTIES OUTPUT_NAME mesos NO_SONAME ON
  CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/mesos.map)
cluster_shipped(cluster_mesos_jni)
cluster_unity(cluster_mesos_jni)
# Where Debian's Java looks for native libraries.
install(TARGETS cluster_mesos_jni LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}/jni COMPONENT tools)

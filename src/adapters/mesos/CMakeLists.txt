# Mesos' v1 messages. Only what talks to Mesos' clients links this, and with it libprotobuf.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(GLOB schemas CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/schema/mesos/*.proto)
set(message_sources "")
foreach(schema IN LISTS schemas)
  string(REPLACE ".proto" ".pb" name ${generated}/${schema})
  list(APPEND message_sources ${name}.cc)
  list(APPEND message_headers ${name}.h)
endforeach()
list(TRANSFORM schemas PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE schema_files)
add_custom_command(
  OUTPUT ${message_sources} ${message_headers}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${generated}
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${generated} ${schemas}
  DEPENDS ${schema_files}
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  COMMENT "Generating Mesos' messages" VERBATIM)
add_library(cluster_mesos_messages STATIC ${message_sources})
add_library(cluster::mesos_messages ALIAS cluster_mesos_messages)
set_target_properties(cluster_mesos_messages PROPERTIES EXPORT_NAME mesos_messages POSITION_INDEPENDENT_CODE ON)
target_include_directories(cluster_mesos_messages SYSTEM PUBLIC $<BUILD_INTERFACE:${generated}>)
target_compile_features(cluster_mesos_messages PUBLIC cxx_std_23)
# Without NDEBUG, libprotobuf writes to stderr when a client sends text that is not UTF-8.
target_compile_definitions(cluster_mesos_messages PRIVATE NDEBUG)
# Debug information would triple the time that this generated code takes to compile.
target_compile_options(cluster_mesos_messages PRIVATE -g0 -w)
if(CLUSTER_COLD_FLAGS)  # It has no precompiled header, which would need optimisation.
  target_compile_options(cluster_mesos_messages PRIVATE -O0)
endif()
if(Protobuf_VERSION VERSION_LESS 3.22)  # Later versions generate further names that would collide.
  cluster_unity(cluster_mesos_messages)
endif()
# Each generated source has two variables with these names. The header has one of the names, too.
set_target_properties(cluster_mesos_messages PROPERTIES UNITY_BUILD_UNIQUE_ID CLUSTER_SOURCE
  UNITY_BUILD_CODE_BEFORE_INCLUDE "#include <google/protobuf/generated_message_reflection.h>
#define CLUSTER_JOIN_NOW(a, b) a##b
#define CLUSTER_JOIN(a, b) CLUSTER_JOIN_NOW(a, b)
#define schemas CLUSTER_JOIN(schemas_, CLUSTER_SOURCE)
#define file_default_instances CLUSTER_JOIN(instances_, CLUSTER_SOURCE)")
cluster_needs(cluster_mesos_messages PUBLIC protobuf)
set_property(GLOBAL APPEND PROPERTY CLUSTER_LAYERS cluster_mesos_messages)

cluster_layer(mesos COLD LINK cluster_base cluster_mesos_messages NEEDS json)

# Generates the descriptions of the public records and the table of the methods of `Client` from the public headers.
# A target that includes "client/json/generated/NAME.inc" calls cluster_uses_call_table(TARGET).
set(call_table ${CMAKE_CURRENT_BINARY_DIR}/call_table)
set(call_table_files all.inc http_methods.inc noted_records.inc)
list(TRANSFORM call_table_files PREPEND ${call_table}/client/json/generated/)
# These are the files that tools/bindings.d/api_model.py reads, and the generator itself.
set(call_table_inputs include/cluster/*.hpp src/api/wire/*_messages.hpp src/base/task/*.hpp tools/bindings.d/*.py
    tools/bindings.d/*.txt)
list(TRANSFORM call_table_inputs PREPEND ${PROJECT_SOURCE_DIR}/)
file(GLOB_RECURSE call_table_inputs CONFIGURE_DEPENDS ${call_table_inputs})

add_custom_command(OUTPUT ${call_table}.stamp BYPRODUCTS ${call_table_files} VERBATIM
  DEPENDS ${PROJECT_SOURCE_DIR}/tools/bindings ${call_table_inputs}
  COMMAND ${CLUSTER_PYTHON} ${PROJECT_SOURCE_DIR}/tools/bindings --call-table ${call_table}
  COMMAND ${CMAKE_COMMAND} -E touch ${call_table}.stamp
  COMMENT "Generating the client's call table")
add_custom_target(cluster_call_table DEPENDS ${call_table}.stamp)
set_target_properties(cluster_call_table PROPERTIES CLUSTER_INCLUDE ${call_table})
cluster_needs(cluster_call_table PRIVATE python)

function(cluster_uses_call_table target)
  add_dependencies(${target} cluster_call_table)
  get_target_property(folder cluster_call_table CLUSTER_INCLUDE)
  target_include_directories(${target} PRIVATE ${folder})
endfunction()

# Tests with real processes and kill -9. Each file is one test with its own clusters.
if(NOT TARGET cluster_program)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(CLUSTER_SANITIZE)
  set(slowness 5)
else()
  set(slowness 3)  # Other tests run at the same time.
endif()
# Programs for the tests of the log: a member as a process, and a library that makes the disk fail.
add_executable(log_node log_node.cpp)
target_link_libraries(log_node PRIVATE cluster_replog cluster_net cluster_options)
cluster_precompiled(log_node cluster_precompiled_program)
add_library(clock_shift MODULE clock_shift.cpp)
add_library(sync_fault MODULE sync_fault.cpp)
target_link_libraries(sync_fault PRIVATE ${CMAKE_DL_LIBS})
add_executable(convert_layer convert_layer.cpp)
target_link_libraries(convert_layer PRIVATE cluster_agent_images cluster_options)
add_executable(embedded_node embedded_node.cpp)
target_link_libraries(embedded_node PRIVATE cluster::node cluster::gateway_base cluster_options)
# The program, limited to an earlier format of the cluster's state, for tests of upgrades.
function(cluster_with_format name format)
  add_executable(${name} $<TARGET_OBJECTS:cluster_program>
                 ${PROJECT_SOURCE_DIR}/src/api/model/format.cpp)
  target_compile_definitions(${name} PRIVATE CLUSTER_STATE_FORMAT=${format})
  target_link_libraries(${name} PRIVATE cluster_app)
  cluster_precompiled(${name} cluster_precompiled_program)
endfunction()
cluster_with_format(cluster_previous 12)  # The format of the last release.
add_custom_target(system_test_programs)
add_dependencies(system_test_programs cluster_program cluster_previous log_node sync_fault
  clock_shift convert_layer embedded_node)
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
if(NOT CLUSTER_ADAPTERS)
  list(FILTER files EXCLUDE REGEX "test_(agent_api|applications|aurora|chronos|compose|compose_lifecycle|ecs|import|maintenance|marathon|marathon_clients|marathon_teams|pods|reserved_resources|site_drain|stream_credentials|team_frameworks|team_machines).py$")
endif()
foreach(file IN LISTS files)
  get_filename_component(name ${file} NAME_WE)
  string(REPLACE "test_" "system_" name ${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${file} -v
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES
    LABELS system
    TIMEOUT 900
    ENVIRONMENT "CLUSTER_PROGRAM=$<TARGET_FILE:cluster_program>;CLUSTER_PREVIOUS=$<TARGET_FILE:cluster_previous>;CLUSTER_LOG_NODE=$<TARGET_FILE:log_node>;CLUSTER_SYNC_FAULT=$<TARGET_FILE:sync_fault>;CLUSTER_CLOCK_SHIFT=$<TARGET_FILE:clock_shift>;CLUSTER_CONVERT_LAYER=$<TARGET_FILE:convert_layer>;CLUSTER_EMBEDDED_NODE=$<TARGET_FILE:embedded_node>;CLUSTER_TEST_SLOWNESS=${slowness};CLUSTER_HAS_ADAPTERS=$<BOOL:${CLUSTER_ADAPTERS}>;PYTHONDONTWRITEBYTECODE=1")
endforeach()
if(TARGET sqlite_shards)
  add_dependencies(system_test_programs sqlite_shards)
  set_property(TEST system_formats APPEND PROPERTY ENVIRONMENT "CLUSTER_SQLITE_SHARDS=$<TARGET_FILE:sqlite_shards>")
endif()

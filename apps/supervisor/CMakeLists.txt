# One per task, so it is small: no library of ours, and no dynamic linking where that is possible.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
add_executable(cluster_supervisor ${sources}
  ${PROJECT_SOURCE_DIR}/src/base/files/client_socket.cpp
  ${PROJECT_SOURCE_DIR}/src/base/files/file_records.cpp
  ${PROJECT_SOURCE_DIR}/src/base/files/file_replacement.cpp
  ${PROJECT_SOURCE_DIR}/src/base/files/file_stream.cpp
  ${PROJECT_SOURCE_DIR}/src/base/files/spawn.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/access/input_socket.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/access/job_file_stream.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/access/output_times.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/access/stage_outputs.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/borrowed_thread.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/hosts_file.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/network_plugins.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/packet_rules.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/plan.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/run_tool.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/subordinate_ids.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/container/users.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/files/plain_tar_reader.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/files/tar_writer.cpp
  ${PROJECT_SOURCE_DIR}/src/base/files/whole_file.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/guard/guard.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/guard/guard_records.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/guard/guard_rules.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/output_holds.cpp
  ${PROJECT_SOURCE_DIR}/src/base/files/address_range.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/network/router_handle.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/lease_file.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/output_parts.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/process_mark.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/references.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/reserved_file.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/process/run_files.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/volumes/tar_listing.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/storage/task_pause.cpp
  ${PROJECT_SOURCE_DIR}/src/base/check.cpp
  ${PROJECT_SOURCE_DIR}/src/base/result.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/network/dns/message.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/network/dns/resolver.cpp
  ${PROJECT_SOURCE_DIR}/src/agentlib/network/dns/task_zone.cpp)
set_target_properties(cluster_supervisor PROPERTIES
  OUTPUT_NAME cluster-supervisor
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/apps/cluster)  # Beside the program `cluster`.
target_include_directories(cluster_supervisor PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/src
  ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(cluster_supervisor PRIVATE cluster_options Threads::Threads)
cluster_unity(cluster_supervisor)
if(NOT CLUSTER_SANITIZE)
  if(NOT CMAKE_CXX_FLAGS MATCHES "-O0")
    target_compile_options(cluster_supervisor PRIVATE -Os)
  endif()
  target_compile_options(cluster_supervisor PRIVATE -ffunction-sections -fdata-sections)
  target_link_options(cluster_supervisor PRIVATE -static -Wl,--gc-sections)
elseif(CLUSTER_SANITIZE MATCHES thread)  # TSan starts a thread, and only a process without one can enter a user namespace.
  target_compile_options(cluster_supervisor PRIVATE -fno-sanitize=thread)
  target_link_options(cluster_supervisor PRIVATE -fno-sanitize=thread)
endif()
install(TARGETS cluster_supervisor DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/cluster COMPONENT program)

add_subdirectory(executor_client)
add_subdirectory(images)
add_subdirectory(network)
add_subdirectory(volumes)
cluster_layer(agentlib COLD SOURCES complete_agent.cpp
              LINK cluster_agent_images cluster_agent_network cluster_agent_volumes)
cluster_layer(agent_core COLD LINK cluster_runtime cluster_wire cluster_net_web cluster_admin cluster_base_files cluster_outputs
              cluster_http_client PRIVATE cluster_schema NEEDS archive lmdb fmt protozero seccomp yaml
              ALSO src/formats/agent_directory)
file(RELATIVE_PATH libexec_from_lib ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_FULL_LIBEXECDIR})
target_compile_definitions(cluster_agent_core PRIVATE CLUSTER_LIBEXEC_FROM_LIB="${libexec_from_lib}/cluster"
  CLUSTER_LIBEXEC_DIRECTORY="${CMAKE_INSTALL_FULL_LIBEXECDIR}/cluster")
# CMake adds these to the run path of each program, where its agent then finds the supervisor. A wheel brings its own.
if(CLUSTER_APPS OR NOT PROJECT_IS_TOP_LEVEL)
  target_link_directories(cluster_agent_core INTERFACE
    $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/apps/cluster> $<INSTALL_INTERFACE:${CMAKE_INSTALL_LIBEXECDIR}/cluster>)
endif()

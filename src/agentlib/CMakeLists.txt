add_subdirectory(executor_client)
add_subdirectory(dns)
add_subdirectory(proxy)
cluster_layer(agentlib COLD LINK cluster_runtime cluster_wire cluster_net_web cluster_images cluster_outputs
              PRIVATE cluster_schema NEEDS archive lmdb fmt seccomp yaml)
target_compile_definitions(cluster_agentlib PRIVATE
  CLUSTER_LIBEXEC_DIRECTORY="${CMAKE_INSTALL_FULL_LIBEXECDIR}/cluster")

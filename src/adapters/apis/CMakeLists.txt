# What programs link: the gateway with the APIs that this build has.
if(CLUSTER_ADAPTERS)
  cluster_layer(gateway LINK cluster_gateway_base cluster_marathon cluster_chronos cluster_mesos_gateway
                cluster_dcos cluster_docker cluster_ecs)
  target_compile_definitions(cluster_gateway PRIVATE CLUSTER_HAS_ADAPTERS)
else()
  cluster_layer(gateway LINK cluster_gateway_base)
endif()

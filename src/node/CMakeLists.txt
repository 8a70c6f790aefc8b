add_subdirectory(gateway)
cluster_layer(node COLD LINK cluster_client cluster_work cluster_forming cluster_operator cluster_registry cluster_replog cluster_agentlib cluster_controllers cluster_proxy cluster_net
              NEEDS fmt json)

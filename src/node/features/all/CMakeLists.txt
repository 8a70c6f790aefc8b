list(TRANSFORM cluster_features PREPEND cluster_node_ OUTPUT_VARIABLE libraries)
cluster_layer(node COLD LINK ${libraries} cluster_client cluster_operator cluster_agentlib cluster_proxy NEEDS fmt json)

cluster_layer(node_ca COLD LINK cluster_node_core cluster_master_ca cluster_client_ca NEEDS fmt json)

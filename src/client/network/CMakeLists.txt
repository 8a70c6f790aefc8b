cluster_layer(client_network COLD LINK cluster_client_core NEEDS fmt)

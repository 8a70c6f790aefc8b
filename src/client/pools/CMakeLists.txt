cluster_layer(client_pools COLD LINK cluster_client_core NEEDS fmt)

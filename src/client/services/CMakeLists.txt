cluster_layer(client_services COLD LINK cluster_client_core NEEDS fmt json)

cluster_layer(client_ca COLD LINK cluster_client_core cluster_credentials cluster_replog NEEDS fmt json)

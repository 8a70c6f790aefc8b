cluster_layer(client_images COLD LINK cluster_client_core cluster_images NEEDS fmt)

cluster_layer(hosting COLD LINK cluster_gateway_base NEEDS fmt)

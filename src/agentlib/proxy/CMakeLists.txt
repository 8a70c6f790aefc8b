cluster_layer(proxy COLD LINK cluster_dns cluster_agentlib NEEDS fmt)

cluster_layer(transfers COLD LINK cluster_admin cluster_agentlib NEEDS fmt)

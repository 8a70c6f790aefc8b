cluster_layer(backups COLD LINK cluster_admin cluster_agentlib NEEDS fmt json)

cluster_layer(master_backups COLD LINK cluster_operator_core NEEDS fmt json)

cluster_layer(backup_store COLD LINK cluster_admin cluster_base_files NEEDS fmt json)

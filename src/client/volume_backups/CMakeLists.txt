cluster_layer(backups COLD LINK cluster_admin cluster_base_files cluster_client_steps NEEDS fmt json)

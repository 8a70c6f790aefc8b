cluster_layer(backups COLD LINK cluster_backup_store cluster_client_steps NEEDS fmt json)

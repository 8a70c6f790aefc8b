add_subdirectory(volume_backups)
add_subdirectory(transfers)
cluster_layer(client COLD LINK cluster_admin cluster_operator cluster_jobfile cluster_backups cluster_transfers cluster_net cluster_pki
              NEEDS fmt json)

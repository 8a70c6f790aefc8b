add_subdirectory(steps)
add_subdirectory(volume_backups)
add_subdirectory(transfers)
cluster_layer(client COLD LINK cluster_lists cluster_backups cluster_transfers cluster_credentials cluster_registry
              NEEDS fmt json)

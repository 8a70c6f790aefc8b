cluster_layer(client_migration COLD LINK cluster_client_volumes cluster_client_images cluster_client_ca cluster_registry
              NEEDS fmt json)

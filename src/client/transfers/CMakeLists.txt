# The other files belong to cluster_client_core. Programs that link this layer also get the transfers of the features.
cluster_layer(transfers COLD LINK cluster_client_images cluster_client_teams cluster_client_migration NEEDS fmt
              SOURCES file_upload.cpp)

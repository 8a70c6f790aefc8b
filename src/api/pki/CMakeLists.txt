add_subdirectory(holder)
cluster_layer(pki_records COLD LINK cluster_model cluster_net NEEDS fmt json)

cluster_layer(credentials COLD LINK cluster_pki_records NEEDS fmt json)

cluster_layer(pki COLD LINK cluster_master cluster_credentials cluster_admin cluster_forming cluster_net NEEDS fmt json)

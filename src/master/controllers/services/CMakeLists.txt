cluster_layer(services LINK cluster_master cluster_jobs cluster_admin NEEDS fmt)

add_subdirectory(requests)
add_subdirectory(plans)
cluster_layer(services LINK cluster_service_rules cluster_admin NEEDS fmt)

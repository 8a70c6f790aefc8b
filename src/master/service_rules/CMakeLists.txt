cluster_layer(service_rules LINK cluster_jobs NEEDS fmt)

cluster_layer(jobs LINK cluster_scheduler cluster_master)

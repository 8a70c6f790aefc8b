cluster_layer(jobs LINK cluster_scheduler cluster_master ALSO src/formats/service_specs)

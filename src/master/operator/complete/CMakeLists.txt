cluster_layer(operator COLD LINK cluster_master_volumes cluster_master_schedules cluster_master_images cluster_master_pools
              cluster_master_services cluster_master_ca cluster_master_teams cluster_master_migration cluster_lists
              NEEDS fmt ALSO src/master/operator/json)

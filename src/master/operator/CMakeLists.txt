cluster_layer(operator COLD LINK cluster_controllers cluster_pki cluster_planner cluster_lists cluster_services cluster_schedules cluster_jobs cluster_master cluster_registry cluster_replog cluster_runtime
              cluster_wire NEEDS fmt ALSO src/master/controllers/*/requests)

cluster_layer(marathon COLD LINK cluster_container cluster_gateway_base cluster_hosting cluster_mesos cluster_planner NEEDS json
              ALSO src/formats/marathon_records)

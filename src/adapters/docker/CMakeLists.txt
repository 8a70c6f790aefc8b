cluster_layer(docker COLD LINK cluster_hosting cluster_marathon cluster_transfers NEEDS json fmt
              ALSO src/formats/docker_records)

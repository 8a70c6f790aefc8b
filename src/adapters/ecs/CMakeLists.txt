# `cluster import` needs only the conversion of task definitions.
cluster_layer(ecs_definition COLD LINK cluster_container cluster_model NEEDS json fmt
  SOURCES definition/container_settings.cpp
          definition/conversion.cpp definition/placement.cpp definition/shared_settings.cpp)
cluster_layer(ecs COLD LINK cluster_ecs_definition cluster_hosting NEEDS json fmt ALSO src/formats/ecs_records)

cluster_layer(marathon COLD LINK cluster_gateway_base cluster_mesos
              PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)

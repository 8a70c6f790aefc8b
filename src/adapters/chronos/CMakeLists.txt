cluster_layer(chronos COLD LINK cluster_marathon cluster_schedules
              PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)

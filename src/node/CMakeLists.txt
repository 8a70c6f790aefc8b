add_subdirectory(gateway)
foreach(feature IN LISTS cluster_features ITEMS all)
  add_subdirectory(features/${feature})
endforeach()
cluster_layer(node_core COLD LINK cluster_client_core cluster_operator_core cluster_agent_core cluster_work cluster_forming
              NEEDS fmt)

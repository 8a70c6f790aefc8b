cluster_layer(agent_images COLD LINK cluster_agent_core cluster_images NEEDS fmt)

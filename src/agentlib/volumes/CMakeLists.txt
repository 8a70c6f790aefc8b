cluster_layer(agent_volumes COLD LINK cluster_agent_core NEEDS fmt)

add_subdirectory(dns)
cluster_layer(proxy COLD SOURCES proxy_library.cpp LINK cluster_agentlib)
cluster_layer(agent_network COLD LINK cluster_agent_core cluster_dns NEEDS fmt)

cluster_layer(client_steps COLD LINK cluster_base_core SOURCES step_runner.cpp)

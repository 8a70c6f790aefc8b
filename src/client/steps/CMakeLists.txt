cluster_layer(client_steps COLD LINK cluster_base_core SOURCES in_parallel.cpp step_runner.cpp)

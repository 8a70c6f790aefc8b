# Asio is used as it comes: its macros must mean the same here as in an embedder's own code.
cluster_layer(net COLD LINK cluster_runtime cluster_wire PRIVATE OpenSSL::SSL)

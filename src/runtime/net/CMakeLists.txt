cluster_layer(net_web COLD LINK cluster_net NEEDS curl openssl SOURCES curl.cpp web_request.cpp)
cluster_layer(net COLD LINK cluster_runtime cluster_wire_core NEEDS asio openssl)
# Otherwise OpenSSL's macros put the path of a source into its object, and ccache misses it in another clone.
target_compile_definitions(cluster_net PRIVATE OPENSSL_NO_FILENAMES)
target_compile_definitions(cluster_net_web PRIVATE OPENSSL_NO_FILENAMES)

cluster_layer(http COLD LINK cluster_net PRIVATE OpenSSL::SSL)
if(NOT CLUSTER_LLHTTP)  # libcluster.so, which Python's package builds, contains no HTTP server.
  return()
endif()
# The parser comes as sources. Its strict mode refuses what other servers may read differently.
set(parser ${CLUSTER_LLHTTP}/api.c ${CLUSTER_LLHTTP}/http.c ${CLUSTER_LLHTTP}/llhttp.c)
set_source_files_properties(${parser} PROPERTIES COMPILE_OPTIONS -w SKIP_PRECOMPILE_HEADERS ON
  SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(cluster_http PRIVATE ${parser})
target_include_directories(cluster_http SYSTEM PRIVATE ${CLUSTER_LLHTTP_INCLUDE})
target_compile_definitions(cluster_http PRIVATE LLHTTP_STRICT_MODE=1)

cluster_layer(http_client COLD LINK cluster_net cluster_base NEEDS openssl
              SOURCES client_connection.cpp relayed_head.cpp token_relay.cpp)
cluster_layer(http COLD LINK cluster_http_client NEEDS openssl)
# libcluster.so, which Python's package builds, contains no HTTP server.
if(cluster_has_llhttp OR CLUSTER_APPS OR cluster_on_demand)
  cluster_needs(cluster_http PRIVATE llhttp)
endif()
if(CLUSTER_LLHTTP_LIBRARY OR NOT cluster_has_llhttp)
  return()
endif()
# The parser comes as sources. Its strict mode refuses what other servers may read differently; from version 9 on,
# llhttp is always strict.
set(parser ${CLUSTER_LLHTTP}/api.c ${CLUSTER_LLHTTP}/http.c ${CLUSTER_LLHTTP}/llhttp.c)
set_source_files_properties(${parser} PROPERTIES COMPILE_OPTIONS -w SKIP_PRECOMPILE_HEADERS ON
  SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(cluster_http PRIVATE ${parser})
target_include_directories(cluster_http SYSTEM PRIVATE ${CLUSTER_LLHTTP_INCLUDE})
target_compile_definitions(cluster_http PRIVATE LLHTTP_STRICT_MODE=1)
# Its functions are renamed, so that a program can link another llhttp.
foreach(source IN LISTS parser)
  file(READ ${source} text)
  string(REGEX MATCHALL "llhttp_[a-z0-9_]+\\(" functions "${text}")
  list(TRANSFORM functions REPLACE "(.+)\\(" "\\1=cluster_\\1")
  target_compile_definitions(cluster_http PRIVATE ${functions})
endforeach()

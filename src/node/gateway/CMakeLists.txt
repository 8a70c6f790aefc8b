# The gateway without the APIs of other systems. Programs link cluster::gateway (src/adapters/apis), which adds them.
cluster_layer(gateway_base COLD LINK cluster_client cluster_http cluster_operator cluster_agentlib cluster_admin NEEDS json)

# The pages of the web UI are a part of the library.
file(GLOB_RECURSE pages CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/web/*)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
set(site ${CMAKE_CURRENT_BINARY_DIR}/site_files.cpp)
add_custom_command(OUTPUT ${site} DEPENDS ${embed} ${pages} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${PROJECT_SOURCE_DIR}/web -DOUTPUT=${site} -P ${embed})
set_source_files_properties(${site} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(cluster_gateway_base PRIVATE ${site})

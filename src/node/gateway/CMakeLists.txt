# The gateway without the APIs of other systems. Programs link cluster::gateway (src/adapters/apis), which adds them.
cluster_layer(gateway_base COLD LINK cluster_client cluster_http cluster_operator cluster_agentlib cluster_admin NEEDS fmt json)
cluster_uses_call_table(cluster_gateway_base)

# The pages of the web UI are a part of the library.
file(GLOB_RECURSE pages CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/web/*)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
set(site ${CMAKE_CURRENT_BINARY_DIR}/site_files.cpp)
set(bundle ${PROJECT_SOURCE_DIR}/cmake/bundle_xterm.cmake)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/site)
set(CLUSTER_NODE_MODULES /usr/share/nodejs CACHE PATH "The directory that contains xterm.js, for the web UI's terminal")
file(GLOB xterm CONFIGURE_DEPENDS ${CLUSTER_NODE_MODULES}/xterm/package.json)
if(NOT xterm)
  message(STATUS "The web UI will have no terminal: install node-xterm, or set CLUSTER_NODE_MODULES")
endif()
# Installed files keep their old times, so only another command line makes a new package take effect.
file(TIMESTAMP ${CLUSTER_NODE_MODULES}/xterm/package.json packaged UTC)
add_custom_command(OUTPUT ${site} DEPENDS ${embed} ${bundle} ${pages} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DMODULES=${CLUSTER_NODE_MODULES} -DPACKAGED=${packaged} -DOUTPUT=${generated} -P ${bundle}
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${PROJECT_SOURCE_DIR}/web -DGENERATED=${generated} -DOUTPUT=${site} -P ${embed})
set_source_files_properties(${site} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(cluster_gateway_base PRIVATE ${site})

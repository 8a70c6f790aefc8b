cluster_layer(dcos COLD LINK cluster_hosting cluster_marathon cluster_v1client NEEDS json fmt)

# The catalog's job files are a part of the library.
set(rows "")
foreach(name cassandra elasticsearch kafka postgres)
  set(file ${PROJECT_SOURCE_DIR}/examples/${name}.toml)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  string(APPEND rows "extern const char* const ${name}_job_file = R\"toml(${text})toml\";\n")
endforeach()
set(source ${CMAKE_CURRENT_BINARY_DIR}/job_files.cpp)
file(CONFIGURE OUTPUT ${source} CONTENT "namespace cluster::dcos {\n@rows@}\n" @ONLY)
target_sources(cluster_dcos PRIVATE ${source})

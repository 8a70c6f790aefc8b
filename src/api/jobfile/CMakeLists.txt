cluster_layer(jobfile COLD LINK cluster_model cluster_calendar NEEDS fmt json tomlpp)
if(CLUSTER_SANITIZE OR CLUSTER_FUZZ)
  # toml++ marks some characters as unreachable in its test for white space.
  set_source_files_properties(job_file.cpp PROPERTIES
    COMPILE_OPTIONS -fno-sanitize=unreachable SKIP_PRECOMPILE_HEADERS ON)
endif()

# The log and the allocator use this part. It needs only the standard library.
cluster_layer(base_core LINK Threads::Threads SOURCES
  bytes/blocks.cpp bytes/crc32c.cpp check.cpp endpoint.cpp logger.cpp members.cpp metrics/metrics.cpp
  metrics/prometheus.cpp random.cpp reasons/sentences.cpp reasons/statement.cpp
  resources.cpp result.cpp simulated.cpp task/task.cpp text/size_text.cpp text/terminal_text.cpp
  text/base64.cpp text/shell_word.cpp text/text_encoding.cpp text/url_encoding.cpp types.cpp
  ../formats/sentences/stored_sentences.cpp)
cluster_layer(base_compression LINK cluster_base_core NEEDS zstd SOURCES bytes/compression.cpp)
cluster_layer(base_sha256 NEEDS crypto SOURCES bytes/sha256.cpp)
add_subdirectory(files)
cluster_layer(base LINK cluster_base_core cluster_base_compression cluster_base_sha256 NEEDS crypto fmt json re2)

# Finds the libraries that the build needs. docs/dependencies.md says what each one is for.
#
# A target names its libraries with cluster_needs(). A complete build reports all missing ones at once, while it is
# configured. In a subproject, a missing library is an error only when a target that needs it is built.

# cluster_dependency(NAME DEBIAN packages FEDORA packages FOUND variables... [LINK items...] [INCLUDE directory])
# The library is present if all variables are true.
macro(cluster_dependency name)
  cmake_parse_arguments(ARG "" "DEBIAN;FEDORA;INCLUDE" "FOUND;LINK" ${ARGN})
  set(cluster_has_${name} TRUE)
  foreach(variable IN LISTS ARG_FOUND)
    if(NOT ${variable})
      set(cluster_has_${name} FALSE)
    endif()
  endforeach()
  set(cluster_link_${name} ${ARG_LINK})
  set(cluster_package_${name} "${ARG_${cluster_distribution}}")
  if(cluster_has_${name} AND ARG_INCLUDE)
    include_directories(SYSTEM ${ARG_INCLUDE})
  endif()
endmacro()

# The same for a library without a CMake package. The installed package links it by its name.
macro(cluster_plain_dependency name header)
  string(TOUPPER CLUSTER_${name} prefix)
  find_path(${prefix}_INCLUDE ${header})
  find_library(${prefix}_LIBRARY ${name})
  cluster_dependency(${name} ${ARGN} FOUND ${prefix}_INCLUDE ${prefix}_LIBRARY INCLUDE ${${prefix}_INCLUDE}
    LINK $<BUILD_INTERFACE:${${prefix}_LIBRARY}> $<INSTALL_INTERFACE:${name}>)
endmacro()

# The same for a library of which only headers are used.
macro(cluster_header_dependency name header)
  string(TOUPPER CLUSTER_${name}_INCLUDE directory)
  find_path(${directory} ${header})
  cluster_dependency(${name} ${ARGN} FOUND ${directory} INCLUDE ${${directory}})
endmacro()

# cluster_needs(TARGET PRIVATE|PUBLIC NAME...)
function(cluster_needs target scope)
  foreach(name IN LISTS ARGN)
    if(NOT DEFINED cluster_has_${name})
      message(FATAL_ERROR "${target} needs '${name}', which cmake/dependencies.cmake does not define")
    elseif(cluster_has_${name})
      if(cluster_link_${name})
        target_link_libraries(${target} ${scope} ${cluster_link_${name}})
      endif()
      continue()
    endif()
    if(NOT TARGET cluster_missing_${name})
      set_property(GLOBAL APPEND PROPERTY CLUSTER_MISSING "${cluster_package_${name}}")
      add_custom_target(cluster_missing_${name} VERBATIM
        COMMAND ${CMAKE_COMMAND} -E echo
          "${target} needs a library that is not installed. Run this, and configure again:"
          "${cluster_installer} ${cluster_package_${name}}"
        COMMAND ${CMAKE_COMMAND} -E false)
    endif()
    add_dependencies(${target} cluster_missing_${name})
  endforeach()
endfunction()

function(cluster_report_missing)
  get_property(missing GLOBAL PROPERTY CLUSTER_MISSING)
  list(REMOVE_DUPLICATES missing)
  list(JOIN missing " " missing)
  if(missing)
    message(FATAL_ERROR "libcluster needs libraries that are not installed. Run tools/setup --build, or:\n"
                        "  ${cluster_installer} ${missing}")
  endif()
endfunction()

cmake_host_system_information(RESULT os QUERY DISTRIB_INFO)
if("${os_ID} ${os_ID_LIKE}" MATCHES "fedora")
  set(cluster_distribution FEDORA)
  set(cluster_installer "dnf install")
else()
  set(cluster_distribution DEBIAN)
  set(cluster_installer "apt-get install")
endif()

find_package(Threads REQUIRED)
cluster_header_dependency(archive archive.h DEBIAN libarchive-dev FEDORA libarchive-devel)
cluster_header_dependency(asio asio.hpp DEBIAN libasio-dev FEDORA asio-devel)
cluster_header_dependency(curl curl/curl.h DEBIAN libcurl4-openssl-dev FEDORA libcurl-devel)
cluster_header_dependency(json nlohmann/json.hpp DEBIAN nlohmann-json3-dev FEDORA json-devel)
cluster_header_dependency(protozero protozero/pbf_reader.hpp DEBIAN libprotozero-dev FEDORA protozero-devel)
cluster_header_dependency(tomlpp toml++/toml.h DEBIAN libtomlplusplus-dev FEDORA tomlplusplus-devel)
cluster_plain_dependency(lmdb lmdb.h DEBIAN liblmdb-dev FEDORA lmdb-devel)
cluster_plain_dependency(zstd zstd.h DEBIAN libzstd-dev FEDORA libzstd-devel)
cluster_plain_dependency(cctz cctz/time_zone.h DEBIAN libcctz-dev FEDORA cctz-devel)
cluster_plain_dependency(re2 re2/re2.h DEBIAN libre2-dev FEDORA re2-devel)
cluster_plain_dependency(seccomp seccomp.h DEBIAN libseccomp-dev FEDORA libseccomp-devel)
cluster_plain_dependency(yaml yaml.h DEBIAN libyaml-dev FEDORA libyaml-devel)

# Only programs link jemalloc; the libraries leave the allocator to their host. Sanitizers need their own.
add_library(cluster_malloc INTERFACE)
if(CLUSTER_JEMALLOC AND NOT CLUSTER_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  find_library(CLUSTER_JEMALLOC_LIBRARY jemalloc)
  if(CLUSTER_JEMALLOC_LIBRARY)
    target_link_libraries(cluster_malloc INTERFACE ${CLUSTER_JEMALLOC_LIBRARY})
  endif()
endif()

find_package(OpenSSL QUIET)
cluster_dependency(openssl DEBIAN libssl-dev FEDORA openssl-devel FOUND OpenSSL_FOUND LINK OpenSSL::SSL)
cluster_dependency(crypto DEBIAN libssl-dev FEDORA openssl-devel FOUND OpenSSL_FOUND LINK OpenSSL::Crypto)

# Cap'n Proto's CMake package is not found without zlib and OpenSSL, and aborts without its compiler.
find_program(CLUSTER_CAPNP capnp)
if(CLUSTER_CAPNP)
  find_package(CapnProto QUIET)
endif()
cluster_dependency(capnp DEBIAN "libcapnp-dev capnproto zlib1g-dev" FEDORA "capnproto-devel capnproto zlib-devel"
  FOUND CapnProto_FOUND LINK CapnProto::capnp)
if(cluster_has_capnp AND CapnProto_VERSION VERSION_LESS 0.10)
  add_library(cluster_capnp_0_9 INTERFACE)
  target_include_directories(cluster_capnp_0_9 SYSTEM INTERFACE ${PROJECT_SOURCE_DIR}/cmake/capnp_0_9)
  list(APPEND cluster_link_capnp $<BUILD_INTERFACE:cluster_capnp_0_9>)
endif()

# The libraries use only fmt's headers, so that programs which link them need no fmt, or may have another version.
find_package(fmt QUIET)
cluster_dependency(fmt DEBIAN libfmt-dev FEDORA fmt-devel FOUND fmt_FOUND LINK $<BUILD_INTERFACE:fmt::fmt-header-only>)
add_library(cluster_private_fmt INTERFACE)
target_compile_definitions(cluster_private_fmt INTERFACE
  "FMT_BEGIN_NAMESPACE=namespace fmt { inline namespace cluster_private {" "FMT_END_NAMESPACE=}}")
list(APPEND cluster_link_fmt $<BUILD_INTERFACE:cluster_private_fmt>)
cluster_dependency(fmt_library DEBIAN libfmt-dev FEDORA fmt-devel FOUND fmt_FOUND LINK fmt::fmt)

# It generates the client's call table. The log, the registry and the allocator build without it.
find_program(CLUSTER_PYTHON python3)
cluster_dependency(python DEBIAN python3 FEDORA python3 FOUND CLUSTER_PYTHON)

find_package(CLI11 QUIET)
cluster_dependency(cli11 DEBIAN libcli11-dev FEDORA cli11-devel FOUND CLI11_FOUND LINK CLI11::CLI11)

# Debian 12 and Ubuntu 24.04 have llhttp only as sources, which src/runtime/http compiles.
find_library(CLUSTER_LLHTTP_LIBRARY llhttp)
find_path(CLUSTER_LLHTTP llhttp.c PATHS /usr/share/llhttp)
if(CLUSTER_LLHTTP_LIBRARY OR NOT (CLUSTER_LLHTTP OR os_VERSION_CODENAME MATCHES "^(bookworm|noble)$"))
  cluster_plain_dependency(llhttp llhttp.h DEBIAN libllhttp-dev FEDORA llhttp-devel)
else()
  find_path(CLUSTER_LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp)
  cluster_dependency(llhttp DEBIAN node-llhttp FEDORA llhttp-devel FOUND CLUSTER_LLHTTP CLUSTER_LLHTTP_INCLUDE)
endif()

if(CLUSTER_ADAPTERS)
  # From version 22 on, only protobuf's own package names Abseil's libraries. Debian's protobuf has no such package.
  find_package(Protobuf CONFIG QUIET)
  if(NOT Protobuf_FOUND)
    find_package(Protobuf MODULE QUIET)
  endif()
  if(TARGET protobuf::protoc)
    set(cluster_has_protoc TRUE)
  endif()
  cluster_dependency(protobuf DEBIAN "libprotobuf-dev protobuf-compiler" FEDORA "protobuf-devel protobuf-compiler"
    FOUND Protobuf_FOUND cluster_has_protoc LINK protobuf::libprotobuf)
endif()

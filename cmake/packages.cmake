# Debian packages of what is installed: `cmake --build DIR --target package`, or `cpack` in DIR. docs/start/installation.md
# lists them for their users, and docs/adr/0015-one-name.md says why they are called so.
#
# What only a package has (its copyright, its changelog, Python's and Go's modules) is excluded from all, so that
# `cmake --install` does not take it.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL runtime development tools python go)
set(CPACK_PACKAGE_CONTACT "libcluster maintainers <libcluster@localhost>")
if(DEFINED ENV{DEBEMAIL} AND DEFINED ENV{DEBFULLNAME})  # As Debian's own tools are told.
  set(CPACK_PACKAGE_CONTACT "$ENV{DEBFULLNAME} <$ENV{DEBEMAIL}>")
endif()
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")  # Each package has its own.

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SOURCE libcluster)
set(CPACK_DEBIAN_PACKAGE_RELEASE 0upstream1)  # Of which Debian's own, one day, would be newer.
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_THREADS 0)

set(debian ${PROJECT_BINARY_DIR}/debian)
set(debian_version ${PROJECT_VERSION}-${CPACK_DEBIAN_PACKAGE_RELEASE})
string(TIMESTAMP year "%Y" UTC)
string(TIMESTAMP debian_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
configure_file(${CMAKE_CURRENT_LIST_DIR}/debian/copyright.in ${debian}/copyright @ONLY)
configure_file(${CMAKE_CURRENT_LIST_DIR}/debian/changelog.in ${debian}/changelog.Debian @ONLY)
configure_file(${CMAKE_CURRENT_LIST_DIR}/debian/METADATA.in ${debian}/METADATA @ONLY)
execute_process(COMMAND gzip -9nf ${debian}/changelog.Debian)

# debian_package(COMPONENT NAME SECTION DESCRIPTION [DEPENDS ...] [SUGGESTS ...])
macro(debian_package component name section description)
  cmake_parse_arguments(ARG "" "" "DEPENDS;SUGGESTS" ${ARGN})
  install(FILES ${debian}/copyright ${debian}/changelog.Debian.gz DESTINATION share/doc/${name}
    COMPONENT ${component} EXCLUDE_FROM_ALL)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section})
  set(CPACK_DEBIAN_${upper}_DESCRIPTION "${description}")
  list(JOIN ARG_DEPENDS ", " CPACK_DEBIAN_${upper}_PACKAGE_DEPENDS)
  list(JOIN ARG_SUGGESTS ", " CPACK_DEBIAN_${upper}_PACKAGE_SUGGESTS)
  file(GLOB CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_LIST_DIR}/debian/${component}/*)
endmacro()

# Agents load it on first use, so dpkg-shlibdeps does not find it.
set(libarchive_package "libarchive13 | libarchive13t64")

set(CPACK_DEBIAN_RUNTIME_PACKAGE_RECOMMENDS "${libarchive_package}")
debian_package(runtime libcluster1 libs "replicated logs and shared keys for any program
Copies of a program agree on a replicated log and share keys, locks and
elections, with no server beside them. This is the library with the C face,
which programs in C, Python and Go use."
  SUGGESTS libcluster-tools)

# The static libraries need what they were built on.
if(CLUSTER_LLHTTP_LIBRARY)
  set(llhttp_package libllhttp-dev)
endif()
debian_package(development libcluster-dev libdevel "cluster manager as a library (development files)
Link it, and copies of your program agree on a replicated log, share a
registry, pool their machines' resources and run each other's work. C++
programs find the package cluster by CMake and link its static libraries;
C programs find the shared library by pkg-config."
  DEPENDS "libcluster1 (= ${debian_version})"
          libcapnp-dev capnproto liblmdb-dev libssl-dev libzstd-dev libcctz-dev libyaml-dev zlib1g-dev
          libre2-dev libseccomp-dev ${llhttp_package}
  SUGGESTS libcluster-tools)

debian_package(tools libcluster-tools admin "run work on many machines as on one
Masters agree by a replicated log and survive the loss of any of them;
agents run services and batches under limits; one program starts all of
them and operates them."
  DEPENDS tzdata "${libarchive_package}"
  SUGGESTS buildah dbus-user-session lego rclone awscli python3 wireguard-tools)
# Only agents need these programs, so a machine with masters or clients may do without them.
set(package_table ${PROJECT_SOURCE_DIR}/tools/setup.d/packages.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${package_table})
file(STRINGS ${package_table} runtime_packages REGEX "^runtime ")
list(TRANSFORM runtime_packages REPLACE "^runtime +[a-z]+ +([^ ]+).*$" "\\1")
# wireguard-tools recommends a kernel, which apt would install where the system has none from Debian.
list(REMOVE_ITEM runtime_packages tzdata wireguard-tools)
list(JOIN runtime_packages ", " CPACK_DEBIAN_TOOLS_PACKAGE_RECOMMENDS)
install(FILES ${CMAKE_CURRENT_LIST_DIR}/debian/lintian-overrides DESTINATION share/lintian/overrides
  RENAME libcluster-tools COMPONENT tools EXCLUDE_FROM_ALL)
# As `cmake --install` has them, but for the name of the program: /usr/bin/cluster belongs to graphviz.
install(TARGETS cluster_program RUNTIME DESTINATION bin COMPONENT tools EXCLUDE_FROM_ALL)
install(TARGETS cluster_supervisor RUNTIME DESTINATION libexec/cluster COMPONENT tools EXCLUDE_FROM_ALL)
install(CODE "set(bin \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/bin\")
  file(RENAME \"\${bin}/cluster\" \"\${bin}/libcluster\")" COMPONENT tools EXCLUDE_FROM_ALL)
cluster_install_units(libcluster tools EXCLUDE_FROM_ALL)
# Where `cluster` is graphviz's program, the scripts fall back to file names.
foreach(name libcluster cluster)
  cluster_install_completions(${name} vendor-completions COMPONENT tools EXCLUDE_FROM_ALL)
endforeach()
install(DIRECTORY DESTINATION /etc/cluster COMPONENT tools EXCLUDE_FROM_ALL)
file(READ ${PROJECT_SOURCE_DIR}/apps/cluster/cluster.1 manual)
string(REPLACE ".TH CLUSTER" ".TH LIBCLUSTER" manual "${manual}")
string(REGEX REPLACE "(\n|\\.B )cluster([ \n])" "\\1libcluster\\2" manual "${manual}")
file(WRITE ${debian}/libcluster.1 "${manual}")
execute_process(COMMAND gzip -9nf ${debian}/libcluster.1)
install(FILES ${debian}/libcluster.1.gz DESTINATION share/man/man1 COMPONENT tools EXCLUDE_FROM_ALL)

debian_package(python python3-pylibcluster python "replicated logs, shared keys, locks and elections (Python 3)
Copies of a Python program agree on a replicated log and share keys, locks
and elections, with no server beside them. For asyncio first, and for
programs without it."
  DEPENDS "libcluster1 (>= ${debian_version})" "python3 (>= 3.11)" python3-cffi-backend)
set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)

set(python_packages lib/python3/dist-packages)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/bindings/python/pylibcluster DESTINATION ${python_packages}
  COMPONENT python EXCLUDE_FROM_ALL FILES_MATCHING PATTERN "*.py" PATTERN py.typed
  PATTERN __pycache__ EXCLUDE PATTERN _native.py EXCLUDE)
install(CODE "execute_process(COMMAND /usr/bin/python3 \"${PROJECT_SOURCE_DIR}/tools/bindings\"
  --python \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${python_packages}\" COMMAND_ERROR_IS_FATAL ANY)"
  COMPONENT python EXCLUDE_FROM_ALL)
install(FILES ${debian}/METADATA DESTINATION ${python_packages}/pylibcluster-${PROJECT_VERSION}.dist-info
  COMPONENT python EXCLUDE_FROM_ALL)
# The declarations of cluster/c.h, as Debian's cffi writes them down.
install(CODE "execute_process(COMMAND /usr/bin/python3 \"${PROJECT_SOURCE_DIR}/bindings/python/native_build.py\"
  WORKING_DIRECTORY \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${python_packages}\"
  OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)" COMPONENT python EXCLUDE_FROM_ALL)

# The sources, where Debian's Go has those of all packages, and the directory that Go fetches the module from.
debian_package(go golang-libcluster-dev golang "replicated logs, shared keys, locks and elections (Go sources)
Copies of a Go program agree on a replicated log and share keys, locks and
elections, with no server beside them. This is the source of the module
libcluster.internal/cluster, which is compiled into programs and calls the
C library."
  DEPENDS "libcluster-dev (>= ${debian_version})")
set(CPACK_DEBIAN_GO_PACKAGE_ARCHITECTURE all)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/bindings/go/ DESTINATION share/gocode/src/libcluster.internal/cluster
  COMPONENT go EXCLUDE_FROM_ALL FILES_MATCHING PATTERN "*.go" PATTERN "*.h" PATTERN go.mod
  PATTERN "*_test.go" EXCLUDE PATTERN examples EXCLUDE PATTERN testdata EXCLUDE)
install(CODE "set(share \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share\")
  execute_process(COMMAND /usr/bin/python3 \"${PROJECT_SOURCE_DIR}/tools/go-proxy\" --version ${PROJECT_VERSION}
    \"\${share}/libcluster/go-proxy\" OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)" COMPONENT go EXCLUDE_FROM_ALL)

# CMake leaves static libraries as they are.
install(CODE "if(CMAKE_INSTALL_DO_STRIP)
  file(GLOB libraries \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBDIR}/libcluster_*.a\")
  execute_process(COMMAND ${CMAKE_STRIP} --strip-debug --enable-deterministic-archives \${libraries}
    COMMAND_ERROR_IS_FATAL ANY)
endif()" COMPONENT development)

include(CPack)

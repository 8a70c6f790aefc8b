# The program `cluster`.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
list(FILTER sources EXCLUDE REGEX "/apps/cluster/(main|omitted_commands|test_version|jobs/import|import/[^/]*|sim/[^/]*)\\.cpp$")

# `cluster completion` prints the same scripts that the packages install.
foreach(shell bash zsh fish)
  file(READ completion/cluster.${shell} ${shell}_script)
endforeach()
configure_file(completion/scripts.cpp.in completion_scripts.cpp @ONLY)
list(APPEND sources ${CMAKE_CURRENT_BINARY_DIR}/completion_scripts.cpp)

# Further arguments are those of `install`.
function(cluster_install_completions program zsh_folder)
  set(bash bash-completion/completions/${program})
  set(zsh zsh/${zsh_folder}/_${program})
  set(fish fish/vendor_completions.d/${program}.fish)
  foreach(shell bash zsh fish)
    set(script ${PROJECT_BINARY_DIR}/completions/${${shell}})
    configure_file(${PROJECT_SOURCE_DIR}/apps/cluster/completion/cluster.${shell} ${script} @ONLY)
    get_filename_component(folder ${${shell}} DIRECTORY)
    install(FILES ${script} DESTINATION ${CMAKE_INSTALL_DATADIR}/${folder} ${ARGN})
  endforeach()
endfunction()
cluster_install_completions(cluster site-functions COMPONENT program)

# The commands that every build has. Their objects do not depend on CLUSTER_MINIMAL and CLUSTER_ADAPTERS.
add_library(cluster_commands OBJECT ${sources})
# Headers of common/ are included by their name alone, others of another folder as folder/name.hpp.
target_include_directories(cluster_commands PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/common)
target_link_libraries(cluster_commands PUBLIC cluster_node cluster_gateway_base cluster_dns cluster_proxy cluster_backups cluster_transfers)

# Contains everything except `main`, so that tests can use it.
add_library(cluster_app STATIC omitted_commands.cpp test_version.cpp)
set_source_files_properties(test_version.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(cluster_app PUBLIC cluster_commands cluster_gateway)
if(CLUSTER_ADAPTERS)
  file(GLOB importing CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/import/*.cpp)
  target_sources(cluster_app PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/jobs/import.cpp ${importing})
  target_link_libraries(cluster_app PUBLIC cluster_import)
  target_compile_definitions(cluster_app PRIVATE CLUSTER_HAS_ADAPTERS)
endif()
if(TARGET cluster_sim)
  file(GLOB simulator CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/sim/*.cpp)
  target_sources(cluster_app PRIVATE ${simulator})
  target_link_libraries(cluster_app PUBLIC cluster_sim)
  target_compile_definitions(cluster_app PRIVATE CLUSTER_HAS_SIMULATOR)
endif()

# CLI11 takes long to parse, so its users are not compiled with the other sources.
foreach(source IN LISTS sources)
  file(STRINGS ${source} heavy REGEX "<CLI/")
  if(heavy)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP parsers)
  endif()
endforeach()
foreach(target cluster_commands cluster_app)
  cluster_needs(${target} PRIVATE cli11 fmt_library json)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)  # Like the libraries.
  cluster_precompiled(${target} cluster_precompiled_library)
  cluster_cold(${target})
  cluster_unity(${target})
endforeach()

# Git appends to the log of HEAD at each commit and checkout.
set(git_head "")
if(EXISTS ${PROJECT_SOURCE_DIR}/.git)
  execute_process(COMMAND git -C ${PROJECT_SOURCE_DIR} rev-parse --absolute-git-dir
    OUTPUT_VARIABLE git_directory OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(git_directory)
    file(GLOB git_head CONFIGURE_DEPENDS ${git_directory}/HEAD ${git_directory}/logs/HEAD)
  endif()
endif()
set(version_source ${CMAKE_CURRENT_BINARY_DIR}/program_version.cpp)
set(version_script ${PROJECT_SOURCE_DIR}/cmake/program_version.cmake)
add_custom_command(OUTPUT ${version_source} VERBATIM
  COMMAND ${CMAKE_COMMAND} -Dsource=${PROJECT_SOURCE_DIR} -Dversion=${PROJECT_VERSION} -Doutput=${version_source}
          -P ${version_script}
  DEPENDS ${version_script} ${PROJECT_SOURCE_DIR}/cmake/commit.txt ${git_head})
add_library(cluster_program_version OBJECT ${version_source})
target_include_directories(cluster_program_version PRIVATE common)

add_executable(cluster_program main.cpp)
set_target_properties(cluster_program PROPERTIES OUTPUT_NAME cluster)
target_link_libraries(cluster_program PRIVATE cluster_program_version cluster_malloc cluster_app)
cluster_shipped(cluster_program)
# A cluster cannot run tasks without the supervisor, so building the program also builds it.
add_dependencies(cluster_program cluster_supervisor)
install(TARGETS cluster_program RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT program)
configure_file(cluster.1 cluster.1 COPYONLY)
execute_process(COMMAND gzip -9nkf ${CMAKE_CURRENT_BINARY_DIR}/cluster.1)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/cluster.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT program)

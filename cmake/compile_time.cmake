# Settings that only make the compiler faster.

# gcc collects its garbage whenever its heap has doubled, from 128 MB on, which takes a sixth of its time. This lets it
# begin later, as far as the memory suffices for all jobs that ninja starts.
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  cmake_host_system_information(RESULT megabytes QUERY TOTAL_PHYSICAL_MEMORY)
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  foreach(file /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes)  # The limit of a container.
    if(EXISTS ${file})
      file(STRINGS ${file} bytes)
      if(bytes MATCHES "^[0-9]+$")
        math(EXPR limit "${bytes} >> 20")
        if(limit LESS megabytes)
          set(megabytes ${limit})
        endif()
      endif()
    endif()
  endforeach()
  # A job grows to twice the size, and gets three times the size. Few steps keep the compiler's cache valid.
  math(EXPR share "${megabytes} / (${cores} + 2) / 3")
  foreach(size 1024 512 256)
    if(share GREATER_EQUAL size)
      math(EXPR kilobytes "${size} * 1024")
      add_compile_options($<$<COMPILE_LANGUAGE:CXX>:--param=ggc-min-heapsize=${kilobytes}>)
      break()
    endif()
  endforeach()
endif()

set(CLUSTER_COLD_FLAGS "" CACHE STRING "Further flags for targets in which tests spend little time, such as -Og")
set(CLUSTER_GCC_FLAGS "" CACHE STRING "Further flags that only gcc gets")
add_compile_options("$<${is_gcc}:${CLUSTER_GCC_FLAGS}>")

# cluster_cold(TARGET): tests and simulations spend little time in this target, so it needs less optimisation.
function(cluster_cold target)
  if(CLUSTER_COLD_FLAGS)
    target_compile_options(${target} PRIVATE ${CLUSTER_COLD_FLAGS} $<${is_gcc}:-Wno-maybe-uninitialized>)
  endif()
endfunction()

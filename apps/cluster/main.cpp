// The program `cluster`: daemons, operators' commands and the simulator.
#include <malloc.h>

#include "cli.hpp"

int main(int argc, char** argv) {
  // By default glibc sets both thresholds by the largest block that was freed. A daemon would then
  // keep the memory of large jobs, and a copy would get new pages for each of its parts.
  constexpr int large_block_min = 4 << 20;
  ::mallopt(M_MMAP_THRESHOLD, large_block_min);
  ::mallopt(M_TRIM_THRESHOLD, 2 * large_block_min);
  return cluster::app::run_program(argc, argv);
}

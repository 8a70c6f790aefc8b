// Measures how restarts and snapshots grow with the size of a state.
//
//   restart_bench DIR MIB
#include <cstdlib>
#include <filesystem>
#include <string>

#include "bench/restart/state_size.hpp"
#include "bench/restart/support.hpp"
#include "bench/run_directory.hpp"

int main(int argc, char** argv) {
  const auto mebibytes = argc == 3 ? std::strtoull(argv[2], nullptr, 10) : 0;
  if (mebibytes == 0) bench::fail("the arguments are DIR MIB");
  const std::string folder = bench::make_run_directory(argv[1], "restart_bench");
  bench::measure_durable_restart(folder, mebibytes);
  bench::measure_snapshots(folder, mebibytes);
  std::filesystem::remove_all(folder);
}

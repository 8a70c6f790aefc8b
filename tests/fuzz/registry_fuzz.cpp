// link: cluster::master_replica cluster::wire
// Applies arbitrary log entries to the registry, which must answer each of them and keep its
// invariants.
#include "tests/fuzz/registry_fuzz.hpp"

#include <cstddef>
#include <cstdint>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  cluster::test::run_registry_input({reinterpret_cast<const char*>(data), size});
  return 0;
}

std::vector<std::string> fuzz_corpus() { return cluster::test::registry_fuzz_corpus(); }

// The linker takes this file for tests and benchmarks. The program has its own definition, which
// cmake/program_version.cmake writes.
#include "program_version.hpp"

const char* cluster::app::program_version() { return "0.0.0+test"; }

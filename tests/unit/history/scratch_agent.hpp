// An agent's directory that is removed after the test.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <string>

#include "tests/catch.hpp"

namespace cluster {

struct ScratchAgent {
  ScratchAgent() { REQUIRE(::mkdtemp(directory.data()) != nullptr); }
  ScratchAgent(const ScratchAgent&) = delete;
  ~ScratchAgent() { std::filesystem::remove_all(directory); }

  std::string directory = std::filesystem::temp_directory_path() / "cluster-history-XXXXXX";
};

}  // namespace cluster

// Tests that the job files in examples/ are right.
#include <filesystem>

#include "input_file.hpp"
#include "job_files/job_file.hpp"
#include "tests/catch.hpp"

using namespace cluster;

TEST_CASE("the job files among the examples can be used", "[app][job_file]") {
  std::size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(CLUSTER_EXAMPLES)) {
    const std::string path = entry.path().string();
    if (!path.ends_with(".toml")) continue;
    ++count;
    const auto bytes = app::read_bytes(path);
    REQUIRE(bytes);
    const auto file = app::parse_job_file(*bytes, path);
    if (!file) FAIL(file.error().context);
    CHECK(file->warnings.empty());
  }
  CHECK(count >= 6);
}

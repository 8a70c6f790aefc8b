// Tests that the job files in examples/ are right.
#include <filesystem>

#include "cluster/job_spec.hpp"
#include "tests/catch.hpp"

using namespace cluster;

TEST_CASE("the job files among the examples can be used", "[jobfile][job_file]") {
  std::size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(CLUSTER_EXAMPLES)) {
    const std::string path = entry.path().string();
    if (!path.ends_with(".toml")) continue;
    ++count;
    const auto file = JobSpec::read(path);
    if (!file) FAIL(file.error().context);
    CHECK(file->warnings.empty());
  }
  CHECK(count >= 6);
}

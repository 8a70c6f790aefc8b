#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, the leader writes a scheduled backup", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::backups()});

  const auto backups = client.backup_api();
  const auto written = value_of(backups.wait(value_of(backups.set_schedule(lean.folder))));

  CHECK(written.problem.empty());
  CHECK(std::filesystem::file_size(written.file) == written.bytes);
}

}  // namespace cluster::test

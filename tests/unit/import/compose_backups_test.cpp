// Tests the backup policies that Compose files declare.
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

TEST_CASE("the backup policy of a Compose volume replaces that of its file", "[import]") {
  const Converted db = convert(R"(
x-cluster: {backup: {every: 1h}}
services:
  db: {image: db, volumes: ['a:/a', 'b:/b', 'c:/c']}
volumes:
  a:
  b: {x-cluster: {backup: {every: 5m, keep: 9, to: 's3://b/', credentials_secret: s3}}}
  c: {x-cluster: {backup: {disabled: true}}}
)");

  const std::vector<VolumeMount>& mounts = db.only().settings.volumes;
  CHECK(mounts.at(0).backup == VolumeBackupPolicy{.every = std::chrono::hours(1)});
  CHECK(mounts.at(1).backup == VolumeBackupPolicy{std::chrono::minutes(5), 9, "s3://b/", "s3"});
  CHECK(mounts.at(2).backup == VolumeBackupPolicy{.disabled = true});
}

TEST_CASE("a wrong backup policy in a Compose file is reported", "[import]") {
  const std::string file = "services: {db: {image: db}}\nx-cluster: ";
  CHECK(convert(file + "{backup: {}}").says("backup.every"));
  CHECK(convert(file + "{backup: {every: 1h, kepe: 1}}").says("kepe"));
  CHECK(convert(file + "{backups: {every: 1h}}").says("backups"));
}

}  // namespace
}  // namespace cluster::importing

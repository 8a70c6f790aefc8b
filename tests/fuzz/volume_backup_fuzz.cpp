// link: cluster::backups cluster_operator
// Manifests, records and names of backups, and credentials for S3.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/model/volume_backups.hpp"
#include "base/check.hpp"
#include "client/backups/store/catalog.hpp"
#include "client/backups/store/manifest.hpp"
#include "master/controllers/backups/backup_schedule.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto manifest = backups::parse_manifest(text)) {
    CLUSTER_CHECK(backups::parse_manifest(to_json(*manifest)).value() == *manifest,
                  "it is read again");
  }
  if (const auto history = parse_volume_backup_history(text))
    CLUSTER_CHECK(parse_volume_backup_history(to_json(*history)).has_value(), "it is read again");
  if (const auto recovery = parse_volume_recovery(text))
    CLUSTER_CHECK(parse_volume_recovery(to_json(*recovery)).has_value(), "it is read again");
  if (const auto variables = operators::parse_s3_credentials(text)) {
    for (const auto& [name, value] : *variables)
      CLUSTER_CHECK(name.starts_with("AWS_") || name == "RCLONE_S3_CHUNK_SIZE" ||
                        name == "RCLONE_S3_FORCE_PATH_STYLE",
                    "rclone gets no other variables");
  }
  const backups::Catalog catalog({{text, 1}}, {"db.0"}, "dump");
  const std::string now = "20260131T020000Z";
  for (const std::string& name : catalog.expired(now, 1, [](const std::string&) { return true; })) {
    CLUSTER_CHECK(name.starts_with("db.0-") && name < catalog.file_of("db.0", now),
                  "only older backups expire");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {to_json(backups::Manifest{
              .format = 1, .size = 9, .sha256 = std::string(64, 'a'), .parts = {"db.0"}}),
          to_json(VolumeBackupHistory{.volume = "data", .backups = {{.number = 1, .holder = "a"}}}),
          to_json(VolumeRecovery{.to = "a", .volumes = {{.volume = "data"}}}),
          "db.0-20250131T020000Z.dump", "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b"};
}

#include "client/backups/store/s3.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "tests/catch.hpp"

namespace cluster::backups {
namespace {

TEST_CASE("an upload to S3 needs fewer than 10,000 parts", "[backups]") {
  CHECK(s3_part_mebibytes(0) == 32);
  for (const std::uint64_t gibibytes : {300u, 313u, 1000u, 5120u})
    CHECK(s3_part_mebibytes(gibibytes << 30) * 9000 > gibibytes << 10);
}

TEST_CASE("a secret for S3 may set the parts, the CA and the addressing", "[backups]") {
  const auto is_valid = [](const std::string& line) {
    return operators::parse_s3_credentials("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n" + line)
        .has_value();
  };
  for (const char* line :
       {"RCLONE_S3_CHUNK_SIZE=64M", "AWS_CA_BUNDLE=/ca.pem", "RCLONE_S3_FORCE_PATH_STYLE=false"})
    CHECK(is_valid(line));
  for (const char* line :
       {"RCLONE_S3_CHUNK_SIZE=5G", "RCLONE_S3_CHUNK_SIZE=999M", "RCLONE_CONFIG=a"})
    CHECK_FALSE(is_valid(line));
}

TEST_CASE("a team's CA bundle does not reveal which files exist", "[backups]") {
  const auto refusal = [](const std::string& path) {
    const S3 s3({}, {{"AWS_CA_BUNDLE", path}}, {"127.0.0.0/8"});
    return s3.download("s3://bucket/file").error().context;  // Without keys, it calls no server.
  };
  CHECK_THAT(refusal("/no/such/file"), Catch::Contains("/etc/ssl/certs"));
  for (const char* path : {"/bin/sh", "/etc/ssl/certs/../../../bin/sh", "ca.pem"})
    CHECK(refusal(path) == refusal("/no/such/file"));
  CHECK_THAT(refusal("/etc/ssl/certs/own.pem"), !Catch::Contains("AWS_CA_BUNDLE"));
}

}  // namespace
}  // namespace cluster::backups

// Agents of later versions must still understand these names in storage systems and these records.
#include <string>

#include "agentlib/storage/volume_record.hpp"
#include "agentlib/volumes/csi/grpc_call.hpp"
#include "agentlib/volumes/csi/volume_rules.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::agentlib;

TEST_CASE("a volume has one name in the storage system, which no other cluster has", "[csi]") {
  CHECK(storage_name("7", "db.0.data") == "lc-db-0-data-21f79a75506c99145234ec6d");
  CHECK(storage_name("8", "db.0.data") != storage_name("7", "db.0.data"));
  CHECK(storage_name("7", "DB-0_data") != storage_name("7", "db.0.data"));
  CHECK(storage_name("7", std::string(255, 'x')).size() == 63);
}

TEST_CASE("the record of an external volume is read whole or not at all", "[csi]") {
  const VolumeRecord record{.driver = "disks",
                            .id = "vol-1",
                            .is_given = true,
                            .context = {{"a", ""}, {"b", "c"}},
                            .bytes = std::uint64_t{1} << 40,
                            .needs_node_expansion = true,
                            .access = VolumeAccess::writers,
                            .file_system = "xfs",
                            .mount_options = {"noatime", "sync"},
                            .node = "n",
                            .step = AttachStep::staged,
                            .used_at_ms = 5};

  const std::string bytes = encode(record);

  CHECK(decode_volume_record(bytes) == record);
  CHECK(decode_volume_record(bytes + ProtoWriter().text(99, "newer").bytes()) == record);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(decode_volume_record(bytes.substr(0, size)));
  }
}

TEST_CASE("a response of gRPC that broke off is asked for again", "[csi]") {
  const std::string body("\0\0\0\0\2ab", 7);

  CHECK(*read_grpc_response({.headers = {{"grpc-status", "0"}}, .body = body}) == "ab");
  CHECK(is_temporary(read_grpc_response({.body = body}).error()));
  CHECK(read_grpc_response({.headers = {{"grpc-status", "0"}}, .body = body + "c"}).error().code ==
        Errc::protocol);
}

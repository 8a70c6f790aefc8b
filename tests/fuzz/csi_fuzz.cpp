// link: cluster::agentlib
// Reads arbitrary bytes as each response of a CSI plug-in, and as an agent's record of a volume.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/storage/volume_record.hpp"
#include "agentlib/volumes/csi/csi_responses.hpp"
#include "agentlib/volumes/csi/grpc_call.hpp"
#include "base/check.hpp"
#include "cluster/text.hpp"

using namespace cluster;
using namespace cluster::agentlib;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  const auto body = read_grpc_response({.headers = {{"grpc-status", "0"}}, .body = bytes});
  CLUSTER_CHECK(!body || bytes.ends_with(*body), "a message is the end of its response");
  const auto status = read_grpc_response(
      {.headers = {{"grpc-status", bytes.substr(0, 2)}, {"grpc-message", bytes}}});
  CLUSTER_CHECK(!status, "a response without a message is a failure");
  const std::string& text = status.error().context;
  CLUSTER_CHECK(is_utf8(text) && text.find('\n') == text.npos, "a failure is one line of text");

  const auto name = read_plugin_name(bytes);
  CLUSTER_CHECK(!name || !name->empty(), "a plug-in has a name");
  const auto node = read_csi_node(bytes);
  CLUSTER_CHECK(!node || !node->id.empty(), "a node has an id");
  const auto volume = read_csi_volume(bytes);
  CLUSTER_CHECK(!volume || !volume->id.empty(), "a volume has an id");
  const auto snapshot = read_csi_snapshot(bytes);
  CLUSTER_CHECK(!snapshot || !snapshot->id.empty(), "a snapshot has an id");
  static_cast<void>(read_csi_capabilities(bytes));
  static_cast<void>(read_publish_context(bytes));
  static_cast<void>(read_csi_expansion(bytes));
  static_cast<void>(read_csi_usage(bytes));

  const auto record = decode_volume_record(bytes);
  CLUSTER_CHECK(!record || decode_volume_record(encode(*record)) == record, "a record stays");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const ProtoWriter volume = ProtoWriter().number(1, 1 << 30).text(2, "v-1").map(3, {{"a", "b"}});
  return {ProtoWriter().message(1, volume).bytes(),
          ProtoWriter().text(1, "n-1").message(3, ProtoWriter().map(1, {{"zone", "a"}})).bytes(),
          ProtoWriter().message(1, ProtoWriter().message(1, ProtoWriter().number(1, 2))).bytes(),
          encode(VolumeRecord{.driver = "d", .id = "v", .mount_options = {"ro"}}),
          std::string("\0\0\0\0\2\x08\x01", 7),
          "14 is %C3%A4 away%0A"};
}

// link: cluster::forming
// Reads arbitrary bytes as messages of strangers and founders and as a founder's note. None may
// crash the codec, and whatever is understood can be encoded again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replog/forming/messages.hpp"
#include "replog/forming/seal.hpp"

using namespace cluster;
using namespace cluster::forming;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes bytes(ByteView(reinterpret_cast<const char*>(data), size));
  if (auto message = decode_message(bytes)) {
    auto again = decode_message(encode(*message));
    CLUSTER_CHECK(again.has_value() && *again == *message, "a message can be said again");
  }
  if (auto note = decode_note(bytes)) {
    auto again = decode_note(encode(*note));
    CLUSTER_CHECK(again.has_value() && *again == *note, "a note can be written again");
  }
  if (auto opening = decode_opening(bytes.view())) {
    CLUSTER_CHECK(encode(*opening) == bytes, "an opening has one form");
  }
  Seal seal("a secret of some length", false, Nonce{}, Nonce{});
  CLUSTER_CHECK(!seal.open(bytes), "nobody guesses a seal");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const Plan plan{.round = 3,
                  .cluster = ClusterUid(7),
                  .members = {{NodeId(1), {"10.0.0.1", 7400}}, {NodeId(2), {"10.0.0.2", 7400}}}};
  std::vector<std::string> corpus;
  auto add = [&](const Bytes& bytes) { corpus.emplace_back(bytes.view()); };
  Here here{.endpoint = {"10.0.0.1", 7400}, .life = 5, .founders = 3, .known = {{"host", 1}}};
  add(encode(Message(here)));
  here.stage = Stage::bound;
  here.plan = plan;
  add(encode(Message(here)));
  here.stage = Stage::member;
  here.plan.members.clear();
  add(encode(Message(here)));
  add(encode(Message(LetIn{{"10.0.0.4", 7400}})));
  add(encode(Message(Token{"cluster-join:..."})));
  add(encode(Message(Refused{Errc::insufficient, "full"})));
  add(encode(Message(WhoIsUp{})));
  add(encode(Message(Up{{NodeId(1), NodeId(3)}})));
  add(encode(Note{.round = 3, .plan = plan, .self = NodeId(2), .is_settled = true}));
  add(encode(Opening{}));
  return corpus;
}

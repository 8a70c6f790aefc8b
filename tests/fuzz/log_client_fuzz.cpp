// link: cluster::replog
// No bytes crash the codec of the log's clients, and whatever it understands can be encoded again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replog/client/client_messages.hpp"

using namespace cluster;
using namespace cluster::replog;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  auto message = decode_client_message(Bytes(ByteView(reinterpret_cast<const char*>(data), size)));
  if (!message) {
    CLUSTER_CHECK(!message.error().context.empty(), "a refusal says why");
    return 0;
  }
  auto again = decode_client_message(encode(*message));
  CLUSTER_CHECK(again.has_value() && *again == *message, "what was understood can be said again");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  std::vector<std::string> corpus;
  auto add = [&](ClientBody body) {
    corpus.emplace_back(encode(ClientMessage{5, std::move(body)}).view());
  };
  add(ClientHello{ClusterUid(1)});
  add(ClientWelcome{{"host", 9}, false});
  add(ClientAppend{Bytes(ByteView("data"))});
  add(ClientRead{Position(1), Position(9), 100});
  add(ClientCatchUp{});
  add(ClientPropose{{Bytes("one"), Bytes("two")}});
  add(std::vector<ProposalOutcome>{{ProposalStatus::applied, 4, 5, Bytes("result")}});
  add(Position(3));
  add(std::vector<Entry>{{Position(3), Bytes(ByteView("x"))}, {Position(5), Bytes(ByteView("y"))}});
  add(LogRange{Position(1), Position(9)});
  add(Error{Errc::overloaded, "full", Outcome::not_applied});
  add(ClientQuery{Bytes("request")});
  add(QueryAnswer{.data = Bytes("answer")});
  add(QueryAnswer{.error = Error{Errc::failed, "no"}});
  return corpus;
}

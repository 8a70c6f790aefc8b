// link: cluster::foreign_functions
// Reads arbitrary bytes as the messages of a link, the frames of a worker, a batch for an actor,
// and stored rows. What is accepted stays the same if it is sent again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "functions/foreign/frames.hpp"
#include "functions/history.hpp"
#include "functions/rows.hpp"

namespace {

using namespace cluster;
using namespace cluster::functions;

std::string encoded(const std::vector<Message>& messages) {
  ValueWriter out;
  for (const Message& message : messages) append_message(out, message);
  return out.bytes();
}

template <class T>
void read_row(ByteView bytes) {
  const auto row = decode_value<T>(bytes);
  if (!row) return;
  const auto again = decode_value<T>(encode_value(*row));
  CLUSTER_CHECK(again && encode_value(*again) == encode_value(*row), "a row stays the same");
}

void read_frames(ByteView bytes) {
  for (auto frame = ProcessFrame::take(bytes); frame && *frame; frame = ProcessFrame::take(bytes)) {
    while ((*frame)->has_numbers()) {
      const ByteView text = (*frame)->text();
      CLUSTER_CHECK(text.empty() || text.data() + text.size() <= bytes.data(),
                    "it is in its frame");
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  std::vector<Message> messages, again;
  ByteView rest = bytes;
  take_messages(rest, messages);
  const std::string sent = encoded(messages);
  rest = sent;
  CLUSTER_CHECK(take_messages(rest, again) && encoded(again) == sent, "messages stay the same");
  read_frames(bytes);
  read_row<std::vector<History::Span>>(bytes);
  read_row<ValuePlace>(bytes);
  read_row<Batch>(bytes);
  read_row<BatchResponse>(bytes);
  read_row<ActorRow>(bytes);
  read_row<ResultRow>(bytes);
  CLUSTER_CHECK(can_read_shape(bytes, bytes), "a shape can read itself");
  can_read_shape(bytes.substr(0, size / 2), bytes.substr(size / 2));
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  const std::vector<Input> inputs{
      {.data = Bytes("abc")}, {.items = 1}, {.ref = ValueRef{1, "a", 2, 3}}};
  const RecipeRef recipe{std::make_shared<const Recipe>(Recipe{.name = "f", .inputs = inputs})};
  const Ending ending = Ending::of(Error{Errc::failed, "why"});
  std::string frame;
  ProcessFrame::append_head(frame, FrameKind::results, std::vector<std::int64_t>{1, 2}, 3);
  return {frame + "abc",
          encoded({Offer{.functions = {1, 2}}, Run{.recipe = recipe}, Cancel{1}, Reclaim{{1}},
                   Load{}, Returned{{1}}, Done{1, ending}, Progress{}, Locate{}, Located{}, Holds{},
                   Free{}, Keyed{.key = "k", .recipe = recipe}, KeyedNews{.ending = ending}}),
          encode_value(Batch{"type", 1, 2, {{3, inputs}}}),
          encode_value(ActorRow{"{a:i4,}", Bytes("state"), {{.endings = {ending}}}}),
          encode_value(ResultRow{"digest", ending}),
          "{a:{b:s,},}{a:{b:s,c:{},},}"};
}

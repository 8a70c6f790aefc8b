// link: cluster::work
// Reads arbitrary messages of a session of calls. What is accepted arrives unchanged if it is sent
// again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "registry/work/calls/streams.hpp"

namespace {

using namespace cluster;
using work::Frame;

constexpr std::size_t fuzzed_body_max = 1 << 20;

void run_frame(const Frame& frame, work::Streams& streams) {
  if (const auto head = work::decode_request_head(frame.head))
    CLUSTER_CHECK(work::decode_request_head(work::encode(*head)) == head, "a head stays the same");
  if (const auto error = work::decode_failure(frame.head)) {
    const auto again = work::decode_failure(work::encode_failure(*error));
    CLUSTER_CHECK(again && again->code == error->code && again->outcome == error->outcome,
                  "an error stays the same");
  }
  work::Channel sender, receiver;
  sender.send(frame);
  std::vector<Frame> arrived;
  for (const Bytes& message : sender.take_messages())
    CLUSTER_CHECK(receiver.receive(message, arrived), "what is sent is valid");
  CLUSTER_CHECK(arrived == std::vector{frame}, "a frame stays the same");
  if (frame.kind >= Frame::Kind::part && streams.receive(frame)) streams.send(frame.call, sender);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView bytes(reinterpret_cast<const char*>(data), size);
  if (const auto hello = work::decode_hello(bytes))
    CLUSTER_CHECK(work::decode_hello(work::encode(*hello).view()) == hello,
                  "a hello stays the same");
  work::Channel channel(fuzzed_body_max);
  work::Streams streams = work::Streams::of_caller();
  streams.write(Bytes("data"), Promise<void>());
  std::vector<Frame> frames;
  channel.receive(Bytes(bytes), frames);
  for (const Frame& frame : frames) run_frame(frame, streams);
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  using enum Frame::Kind;
  const work::RequestHead head{.handler = "get",
                               .timeout = Duration(5000),
                               .has_streams = true,
                               .claim = work::Claim{"shard", "key", 7, Revision(9)}};
  const Error error{Errc::fenced, "lost", Outcome::maybe, {"reason", {{"name", "value"}}}};
  ByteWriter out;
  for (const Frame& frame : std::vector<Frame>{{request, 1, 6, work::encode(head), Bytes("abc")},
                                               {credit, 1, 1000},
                                               {more, 1, 0, "", Bytes("def")},
                                               {part, 1, 0, "", Bytes("part")},
                                               {finish, 1},
                                               {response, 1, 2, "", Bytes("ok")},
                                               {failure, 2, 0, work::encode_failure(error)},
                                               {cancel, 3},
                                               {received}})
    work::append_frame(out, frame);
  const work::Hello hello{work::CopyId(1), work::CopyId(2), "copy"};
  return {out.take(), std::string(work::encode(hello).view())};
}

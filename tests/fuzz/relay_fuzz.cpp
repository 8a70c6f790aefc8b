// link: cluster::admin
// runs: 20000
// Passes arbitrary messages of the relay lane to a master and to one end of a channel.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "api/admin/relay/channel.hpp"
#include "api/admin/relay/hub_core.hpp"
#include "base/bytes/byte_codec.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  using namespace cluster::relay;
  constexpr std::uint64_t sessions = 4;
  HubCore hub([last = std::uint64_t{0}]() mutable { return ++last; });
  HubEffects effects;
  for (std::uint64_t id = 1; id <= sessions; ++id) hub.on_open({}, SessionId(id), {});
  hub.on_message({}, SessionId(1), encode(Connect{AgentId("a"), {}}), effects);
  hub.on_message({}, SessionId(2), encode(Attach{Ticket(1)}), effects);
  Channel channel;
  static_cast<void>(channel.send(Bytes("request")));

  ByteReader in(ByteView(reinterpret_cast<const char*>(data), size));
  while (!in.at_end()) {
    const std::uint8_t choice = in.byte();
    const auto tag = static_cast<char>(choice / sessions % (std::variant_size_v<Message> + 1));
    const Bytes bytes(std::string(1, tag).append(in.text()));
    hub.on_message({}, SessionId(1 + choice % sessions), bytes, effects);
    const auto message = decode(bytes);
    if (!message) continue;
    if (encode(decode(encode(*message)).value()) != encode(*message)) std::abort();
    channel.take_output();
    static_cast<void>(channel.receive(*message));
  }
  hub.on_time(Time(std::chrono::hours(1)), effects);
  if (!hub.is_idle() || hub.connections() != 0) std::abort();
  return 0;
}

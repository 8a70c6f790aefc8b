#include "api/wire/home_messages.hpp"

#include <chrono>
#include <limits>

#include "base/bytes/byte_codec.hpp"

namespace cluster::wire {
namespace {

// No message of Cap'n Proto begins with these eight bytes.
constexpr std::uint64_t home_marker = 0x656d6f68'ffffffff;
constexpr Duration announced_silence_min = std::chrono::milliseconds(10);
constexpr Duration announced_silence_max = std::chrono::hours(24 * 365);

template <class Message>
ByteWriter write_home_header(const Message& message) {
  ByteWriter out;
  out.fixed(home_marker);
  out.byte(static_cast<std::uint8_t>(message.kind));
  out.number(message.channel.value());
  return out;
}

template <class Message>
Message read_home_header(ByteReader& in, typename Message::Kind last) {
  if (in.fixed() != home_marker) in.fail();
  std::uint8_t kind = in.byte();
  if (kind > static_cast<std::uint8_t>(last)) kind = in.fail();
  return {.kind = static_cast<typename Message::Kind>(kind), .channel = HomeChannel(in.number())};
}

}  // namespace

bool is_home_message(ByteView bytes) { return ByteReader(bytes).fixed() == home_marker; }

Bytes encode(const HomeNotice& notice) {
  ByteWriter out = write_home_header(notice);
  const HomeStatus& status = notice.status;
  out.number(status.master.value());
  out.number(status.leader.value());
  out.text(status.leader_endpoint.host);
  out.number(status.leader_endpoint.port);
  out.number(status.term);
  out.number(static_cast<std::uint64_t>(status.silence_max.count()));
  out.byte(status.is_full ? 1 : 0);
  out.fixed(status.cluster.value());
  return Bytes(out.take());
}

Bytes encode(const HomeRequest& request) { return Bytes(write_home_header(request).take()); }

Result<HomeNotice> decode_home_notice(ByteView bytes) {
  ByteReader in(bytes);
  auto notice = read_home_header<HomeNotice>(in, HomeNotice::Kind::dismiss);
  HomeStatus& status = notice.status;
  status.master = NodeId(in.number());
  status.leader = NodeId(in.number());
  status.leader_endpoint.host = in.text();
  const std::uint64_t port = in.number();
  status.leader_endpoint.port = static_cast<std::uint16_t>(port);
  status.term = in.number();
  status.silence_max = Duration(static_cast<Duration::rep>(in.number()));
  status.is_full = in.flag();
  status.cluster = ClusterUid(in.fixed());
  if (!in.is_sound() || !status.master || port > std::numeric_limits<std::uint16_t>::max() ||
      status.silence_max < announced_silence_min || status.silence_max > announced_silence_max)
    return Error{Errc::protocol, "a notice of a home master is malformed"};
  return notice;
}

Result<HomeRequest> decode_home_request(ByteView bytes) {
  ByteReader in(bytes);
  const auto request = read_home_header<HomeRequest>(in, HomeRequest::Kind::park);
  if (!in.is_sound()) return Error{Errc::protocol, "a request to a home master is malformed"};
  return request;
}

}  // namespace cluster::wire

#include "api/admin/relay/messages.hpp"

#include <limits>
#include <string>
#include <utility>

#include "base/bytes/byte_codec.hpp"

namespace cluster::relay {
namespace {

constexpr std::size_t data_header_max = 32;
constexpr std::size_t agent_id_max = 1024;

void write_endpoint(ByteWriter& out, const Endpoint& endpoint) {
  out.text(endpoint.host);
  out.number(endpoint.port);
}
Endpoint read_endpoint(ByteReader& in) {
  std::string host(in.text());
  const std::uint64_t port = in.number();
  if (port > std::numeric_limits<std::uint16_t>::max()) in.fail();
  return {std::move(host), static_cast<std::uint16_t>(port)};
}

void write_body(ByteWriter& out, const Connect& message) {
  out.text(message.agent.value());
  out.fixed(message.channel.value());
  out.byte(message.resumes ? 1 : 0);
}
void read_body(ByteReader& in, const Bytes&, Connect& message) {
  message.agent = AgentId(std::string(in.text()));
  message.channel = ChannelId(in.fixed());
  message.resumes = in.flag();
  if (!message.agent || message.agent.value().size() > agent_id_max) in.fail();
}

void write_body(ByteWriter& out, const Redirect& message) {
  out.byte(message.leader ? 1 : 0);
  if (message.leader) write_endpoint(out, *message.leader);
}
void read_body(ByteReader& in, const Bytes&, Redirect& message) {
  if (in.flag()) message.leader = read_endpoint(in);
}

void write_body(ByteWriter& out, const Attach& message) { out.fixed(message.ticket.value()); }
void read_body(ByteReader& in, const Bytes&, Attach& message) {
  message.ticket = Ticket(in.fixed());
}

void write_body(ByteWriter& out, const Joined& message) {
  out.text(message.caller.name);
  out.text(message.caller.from);
  out.byte(message.caller.is_trusted ? 1 : 0);
  out.number(message.caller.members.size());
  for (const NodeId member : message.caller.members) out.number(member.value());
  out.fixed(message.channel.value());
  out.byte(message.resumes ? 1 : 0);
}
void read_body(ByteReader& in, const Bytes&, Joined& message) {
  message.caller.name = in.text();
  message.caller.from = in.text();
  message.caller.is_trusted = in.flag();
  message.caller.members.resize(in.count());
  for (NodeId& member : message.caller.members) member = NodeId(in.number());
  message.channel = ChannelId(in.fixed());
  message.resumes = in.flag();
}

void write_body(ByteWriter& out, const Segment& message) {
  out.reserve(data_header_max + message.part.size());
  out.number(message.offset);
  out.number(message.received);
  out.byte(message.is_last ? 1 : 0);
  out.text(message.part.view());
}
void read_body(ByteReader& in, const Bytes& bytes, Segment& message) {
  message.offset = in.number();
  message.received = in.number();
  message.is_last = in.flag();
  const std::size_t size = in.text().size();
  if (size == 0 || size > part_size_max) in.fail();
  if (in.is_sound()) message.part = bytes.slice(in.offset() - size, size);
}

void write_body(ByteWriter& out, const Ack& message) { out.number(message.received); }
void read_body(ByteReader& in, const Bytes&, Ack& message) { message.received = in.number(); }

void write_body(ByteWriter&, const Ping&) {}
void read_body(ByteReader&, const Bytes&, Ping&) {}

void write_body(ByteWriter& out, const Closed& message) {
  out.number(static_cast<std::uint64_t>(message.why.code));
  out.text(message.why.context);
}
void read_body(ByteReader& in, const Bytes&, Closed& message) {
  const std::uint64_t code = in.number();
  const bool is_known = code != 0 && code <= static_cast<std::uint64_t>(errc_last);
  message.why.code = is_known ? static_cast<Errc>(code) : Errc::failed;
  message.why.context = in.text();
}

void write_body(ByteWriter& out, const Forward& message) {
  write_endpoint(out, message.leader);
  out.byte(message.is_admin ? 1 : 0);
}
void read_body(ByteReader& in, const Bytes&, Forward& message) {
  message.leader = read_endpoint(in);
  message.is_admin = in.flag();
}

void write_body(ByteWriter& out, const Forwarded& message) {
  out.byte(message.client.is_authenticated ? 1 : 0);
  out.byte(message.client.is_anonymous ? 1 : 0);
  out.number(message.client.names.size());
  for (const std::string& name : message.client.names) out.text(name);
  out.number(message.client.members.size());
  for (const NodeId member : message.client.members) out.number(member.value());
  write_endpoint(out, message.from);
  out.byte(message.is_admin ? 1 : 0);
}
void read_body(ByteReader& in, const Bytes&, Forwarded& message) {
  message.client.is_authenticated = in.flag();
  message.client.is_anonymous = in.flag();
  message.client.names.resize(in.count());
  for (std::string& name : message.client.names) name = in.text();
  message.client.members.resize(in.count());
  for (NodeId& member : message.client.members) member = NodeId(in.number());
  message.from = read_endpoint(in);
  message.is_admin = in.flag();
}

template <std::size_t... tags>
bool select_alternative(Message& message, std::size_t tag, std::index_sequence<tags...>) {
  return ((tag == tags && (message.emplace<tags>(), true)) || ...);
}

}  // namespace

Bytes encode(const Message& message) {
  ByteWriter out;
  out.byte(static_cast<std::uint8_t>(message.index()));
  std::visit([&](const auto& body) { write_body(out, body); }, message);
  return Bytes(out.take());
}

// Trailing bytes are ignored, so that later versions can append fields.
Result<Message> decode(const Bytes& bytes) {
  ByteReader in(bytes.view());
  Message message;
  const auto tags = std::make_index_sequence<std::variant_size_v<Message>>();
  if (bytes.size() > 2 * part_size_max || !select_alternative(message, in.byte(), tags)) in.fail();
  std::visit([&](auto& body) { read_body(in, bytes, body); }, message);
  if (!in.is_sound()) return Error{Errc::protocol, "a message on the relay lane is malformed"};
  return message;
}

}  // namespace cluster::relay

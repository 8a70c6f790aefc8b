#include "registry/work/calls/frames.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace cluster::work {
namespace {

constexpr std::uint8_t calls_version = 1;
constexpr Duration sent_timeout_max = std::chrono::years(100);  // Keeps sums from overflowing.
constexpr std::size_t failure_text_max = 16 << 10;

template <class T>
std::optional<T> if_whole(const ByteReader& in, T value) {
  if (!in.is_sound() || !in.at_end()) return std::nullopt;
  return value;
}

}  // namespace

Bytes encode(const Hello& hello) {
  ByteWriter out;
  out.byte(calls_version);
  out.fixed(hello.wanted.value());
  out.fixed(hello.caller.value());
  out.text(hello.caller_name);
  return Bytes(out.take());
}

std::optional<Hello> decode_hello(ByteView bytes) {
  ByteReader in(bytes);
  if (in.byte() != calls_version) return std::nullopt;
  Hello hello{.wanted = CopyId(in.fixed()),
              .caller = CopyId(in.fixed()),
              .caller_name = std::string(in.text())};
  return if_whole(in, std::move(hello));
}

void append_frame(ByteWriter& out, const Frame& frame) {
  out.byte(std::to_underlying(frame.kind));
  out.number(frame.call);
  out.number(frame.amount);
  out.text(frame.head);
  out.text(frame.data.view());
}

std::optional<Frame> read_frame(ByteReader& in, const Bytes& message) {
  Frame frame{.kind = Frame::Kind{in.byte()},
              .call = in.number(),
              .amount = in.number(),
              .head = std::string(in.text())};
  const std::size_t size = in.text().size();
  if (!in.is_sound() || frame.kind < Frame::Kind::request || frame.kind > Frame::Kind::received)
    return std::nullopt;
  if (size > 0) frame.data = message.slice(in.offset() - size, size);
  return frame;
}

std::string encode(const RequestHead& head) {
  ByteWriter out;
  out.text(head.handler);
  out.number(static_cast<std::uint64_t>(std::min(head.timeout, sent_timeout_max).count()));
  out.byte(head.has_streams);
  out.byte(head.claim.has_value());
  if (head.claim) {
    out.text(head.claim->kind);
    out.text(head.claim->key);
    out.number(head.claim->piece);
    out.number(head.claim->token.value());
  }
  return out.take();
}

std::optional<RequestHead> decode_request_head(ByteView bytes) {
  ByteReader in(bytes);
  const auto up_to = [&in](std::uint64_t most) -> std::uint64_t {
    const std::uint64_t value = in.number();
    return value > most ? in.fail() : value;
  };
  RequestHead head{.handler = std::string(in.text()),
                   .timeout = Duration(up_to(sent_timeout_max.count())),
                   .has_streams = in.flag()};
  if (in.flag()) {
    head.claim = {.kind = std::string(in.text()),
                  .key = std::string(in.text()),
                  .piece = static_cast<std::uint32_t>(up_to(work_pieces_max)),
                  .token = Revision(in.number())};
  }
  return if_whole(in, std::move(head));
}

std::string encode_failure(const Error& error) {
  const auto put_text = [](ByteWriter& out, ByteView text) {
    out.text(text.substr(0, failure_text_max));
  };
  ByteWriter out;
  out.number(std::to_underlying(error.code));
  out.byte(error.outcome == Outcome::maybe);
  put_text(out, error.context);
  put_text(out, error.reason.name);
  out.number(error.reason.values.size());
  for (const auto& [name, value] : error.reason.values) {
    put_text(out, name);
    put_text(out, value);
  }
  return out.take();
}

// A newer version may know more codes.
std::optional<Error> decode_failure(ByteView bytes) {
  ByteReader in(bytes);
  const std::uint64_t code = in.number();
  const bool is_known = code > 0 && code <= std::to_underlying(errc_last);
  Error error{.code = is_known ? static_cast<Errc>(code) : Errc::failed, .context = {}};
  error.outcome = in.flag() ? Outcome::maybe : Outcome::not_applied;
  error.context = in.text();
  error.reason.name = in.text();
  for (std::size_t left = in.count(); left > 0; --left) {
    std::string name(in.text());
    error.reason.values[std::move(name)] = in.text();
  }
  return if_whole(in, std::move(error));
}

}  // namespace cluster::work

#include "functions/messages.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace cluster::functions {
namespace {

constexpr std::size_t failure_text_max = 16 << 10;

template <std::size_t kind>
std::optional<Message> read_message(ByteView bytes) {
  ValueReader in(bytes);
  auto one = in.read<std::variant_alternative_t<kind, Message>>();
  if constexpr (requires { one.recipe; }) {
    if (!one.recipe) return std::nullopt;
  }
  if (!in.is_complete()) return std::nullopt;
  return Message(std::in_place_index<kind>, std::move(one));
}

constexpr auto message_readers = []<std::size_t... kind>(std::index_sequence<kind...>) {
  return std::array{&read_message<kind>...};
}
(std::make_index_sequence<std::variant_size_v<Message>>());

}  // namespace

Failure Failure::of(const Error& error) {
  return {std::to_underlying(error.code), error.outcome == Outcome::maybe,
          error.context.substr(0, failure_text_max)};
}

Error Failure::error() const {
  const bool is_known = code != 0 && code <= std::to_underlying(errc_last);
  return {is_known ? Errc{code} : Errc::failed, context,
          may_have_run ? Outcome::maybe : Outcome::not_applied};
}

Ending Ending::of(const Result<Bytes>& result) {
  return result ? Ending{.data = *result} : Ending{.failure = Failure::of(result.error())};
}

Result<Bytes> Ending::result() const {
  if (failure) return failure->error();
  return data;
}

void append_message(ValueWriter& out, const Message& message) {
  const std::size_t start = out.bytes().size();
  out.write(std::uint32_t{0});
  out.write(static_cast<std::uint8_t>(message.index()));
  std::visit([&out](const auto& one) { out.write(one); }, message);
  const auto size = static_cast<std::uint32_t>(out.bytes().size() - start - sizeof(std::uint32_t));
  std::memcpy(out.bytes().data() + start, &size, sizeof size);
}

bool take_messages(ByteView& bytes, std::vector<Message>& messages) {
  for (std::uint32_t size = 0; bytes.size() >= sizeof size;) {
    std::memcpy(&size, bytes.data(), sizeof size);
    if (size == 0 || size > message_size_max) return false;
    if (bytes.size() - sizeof size < size) break;
    const ByteView body = bytes.substr(sizeof size, size);
    const auto kind = static_cast<unsigned char>(body.front());
    auto message =
        kind < message_readers.size() ? message_readers[kind](body.substr(1)) : std::nullopt;
    if (!message) return false;
    messages.push_back(*std::move(message));
    bytes.remove_prefix(sizeof size + size);
  }
  return true;
}

}  // namespace cluster::functions

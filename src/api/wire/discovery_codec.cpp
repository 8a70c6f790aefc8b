#include <charconv>
#include <cstddef>
#include <iterator>
#include <utility>

#include "api/wire/discovery_messages.hpp"
#include "base/bytes/compression.hpp"
#include "base/text/parse.hpp"

namespace cluster::wire {
namespace {

constexpr std::size_t bucket_size_max = 256u << 20;

void append_hex(std::string& text, char mark, std::uint64_t number) {
  char digits[17] = {mark};
  text.append(digits, std::to_chars(digits + 1, std::end(digits), number, 16).ptr);
}

template <class Number>
bool take_hex(std::string_view& text, char mark, Number& number) {
  if (!text.starts_with(mark)) return false;
  text.remove_prefix(1);
  const auto found = take_number<Number>(text, 16);
  if (found) number = *found;
  return found.has_value();
}

}  // namespace

Bytes encode_bucket(const DiscoveryRows& rows) {
  const Bytes json(to_json(rows));
  const Bytes compressed = compress(json.view());
  return compressed.empty() ? json : compressed;
}

Result<DiscoveryRows> decode_bucket(ByteView bytes) {
  if (bytes.empty()) return DiscoveryRows();
  if (!is_compressed(bytes)) return parse_message<DiscoveryRows>(std::string_view(bytes));
  const auto json = decompress(bytes, bucket_size_max);
  if (!json) return json.error();
  return parse_message<DiscoveryRows>(std::string_view(json->view()));
}

std::string known_topics_text(const std::vector<KnownTopic>& topics) {
  std::string text;
  for (const KnownTopic& one : topics) {
    append_hex(text, '/', one.topic);
    append_hex(text, '=', one.digest);
    for (const auto& [index, digest] : one.buckets) {
      append_hex(text, ',', index);
      append_hex(text, '=', digest);
    }
  }
  return text;
}

Result<std::vector<KnownTopic>> parse_known_topics(std::string_view text) {
  std::vector<KnownTopic> topics;
  for (std::string_view rest = text; !rest.empty();) {
    KnownTopic one;
    bool is_valid = take_hex(rest, '/', one.topic) && take_hex(rest, '=', one.digest) &&
                    (topics.empty() || topics.back().topic < one.topic);
    for (std::uint8_t index = 0; is_valid && rest.starts_with(',');)
      is_valid = take_hex(rest, ',', index) && take_hex(rest, '=', one.buckets[index]);
    if (!is_valid) {
      return Error{Errc::invalid_argument,
                   "known is invalid at byte " + std::to_string(text.size() - rest.size()) +
                       "; write /TOPIC=DIGEST[,BUCKET=DIGEST...] in hexadecimal, sorted by topic"};
    }
    topics.push_back(std::move(one));
  }
  return topics;
}

}  // namespace cluster::wire

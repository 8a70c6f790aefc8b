// Implements the texts and the token of `cluster/members.hpp`.
#include "cluster/members.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/bytes/crc32c.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

constexpr std::string_view token_prefix = "cluster-join:";

std::string hex(std::uint64_t number) {
  std::array<char, 16> text;
  auto end = std::to_chars(text.data(), text.data() + text.size(), number, 16).ptr;
  return std::string(text.data(), end);
}

Error bad_token(const std::string& why) {
  return Error{Errc::invalid_argument,
               "a join token looks like \"" + std::string(token_prefix) +
                   "CLUSTER/ID/SECRET/HOST:PORT,.../OF/CHECKSUM\", as `cluster members add` prints "
                   "it: " +
                   why};
}

// Removes and returns the part of `text` before the next `/`.
std::string_view next_field(std::string_view& text) {
  std::size_t end = text.find('/');
  std::string_view field = text.substr(0, end);
  text = end == std::string_view::npos ? std::string_view{} : text.substr(end + 1);
  return field;
}

// Indexed by the number of the `LogContent`.
constexpr std::array<std::string_view, 4> content_words{"", "log", "registry", "node"};

}  // namespace

std::string_view to_string(LogContent content) {
  switch (content) {
    case LogContent::unknown: return "nobody knows whose";
    case LogContent::own: return "a Log's";
    case LogContent::registry: return "a Registry's";
    case LogContent::node: return "a Node's";
  }
  return "unknown";
}

std::string_view to_string(MemberRole role) {
  switch (role) {
    case MemberRole::voter: return "voter";
    case MemberRole::witness: return "witness";
    case MemberRole::learner: return "learner";
  }
  return "unknown";
}

std::string to_string(const JoinToken& token) {
  std::string text =
      hex(token.cluster.value()) + '/' + hex(token.id.value()) + '/' + hex(token.secret) + '/';
  for (std::size_t i = 0; i < token.members.size(); ++i) {
    if (i > 0) text += ',';
    text += to_string(token.members[i]);
  }
  const auto of = static_cast<std::size_t>(token.content);
  if (of != 0 && of < content_words.size()) (text += '/') += content_words[of];
  return std::string(token_prefix) + text + '/' + hex(crc32c(text));
}

Result<JoinToken> parse_join_token(std::string_view text) {
  if (!text.starts_with(token_prefix)) return bad_token("it does not begin so");
  text.remove_prefix(token_prefix.size());
  std::size_t last = text.rfind('/');
  if (last == std::string_view::npos) return bad_token("it is cut short");
  if (hex(crc32c(text.substr(0, last))) != text.substr(last + 1)) {
    return bad_token("its checksum does not match; copy it whole");
  }
  text = text.substr(0, last);
  const auto next_number = [&] {
    return to_number<std::uint64_t>(next_field(text), 16).value_or(0);
  };
  const std::uint64_t cluster = next_number();
  const std::uint64_t id = next_number();
  JoinToken token;
  token.secret = next_number();
  if (cluster == 0 || id == 0 || token.secret == 0) {
    return bad_token("a number in it is not one");
  }
  token.cluster = ClusterUid(cluster);
  token.id = NodeId(id);
  auto members = parse_endpoints(next_field(text));
  if (!members) return std::move(members).error();
  token.members = *std::move(members);
  const auto* word = std::find(content_words.begin(), content_words.end(), text);
  token.content = static_cast<LogContent>(word - content_words.begin());
  if (word == content_words.end()) {
    return bad_token("it is of something that this version does not know: \"" + std::string(text) +
                     "\"");
  }
  return token;
}

}  // namespace cluster

#include "api/pki/token.hpp"

#include "base/bytes/byte_codec.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/text/base64.hpp"
#include "base/text/hex.hpp"
#include "cluster/text.hpp"

namespace cluster::pki {
namespace {

constexpr std::uint8_t token_version = 1;
constexpr std::size_t fingerprint_digits = 64;

std::string prefix_of(IdentityKind kind) { return "cluster-" + std::string(word_of(kind)) + "-"; }

std::string bytes_of_hex(std::string_view digits) {
  std::string bytes;
  for (std::size_t i = 0; i + 1 < digits.size(); i += 2) {
    bytes += static_cast<char>(hex_digits.find(digits[i]) * 16 + hex_digits.find(digits[i + 1]));
  }
  return bytes;
}

Result<Token> decode_body(IdentityKind kind, std::string_view body) {
  const std::string bytes = from_base64url(body).value_or("");
  ByteReader in(bytes);
  if (in.byte() != token_version) in.fail();
  Token token{.kind = kind, .fingerprint = hex_of(in.text()), .secret = hex_of(in.text())};
  for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
    const auto address = parse_endpoint(in.text());
    if (!address || unix_path(*address)) in.fail();
    if (in.is_sound()) token.addresses.push_back(*address);
  }
  const std::uint32_t checksum = crc32c(prefix_of(kind) + bytes.substr(0, in.offset()));
  if (in.number() != checksum || !in.is_sound() || !in.at_end() || token.addresses.empty() ||
      token.fingerprint.size() != fingerprint_digits ||
      token.secret.size() != 2 * token_secret_size) {
    return Error{Errc::invalid_argument,
                 "the join token is damaged or incomplete; copy it again as one line"};
  }
  return token;
}

}  // namespace

std::string encode_token(const Token& token) {
  ByteWriter out;
  out.byte(token_version);
  out.text(bytes_of_hex(token.fingerprint));
  out.text(bytes_of_hex(token.secret));
  out.number(token.addresses.size());
  for (const Endpoint& address : token.addresses) out.text(to_string(address));
  out.number(crc32c(prefix_of(token.kind).append(out.view())));
  return prefix_of(token.kind) + to_base64url(out.view());
}

Result<Token> decode_token(std::string_view text) {
  text = without_spaces(text);
  for (const auto kind : {IdentityKind::agent, IdentityKind::master, IdentityKind::user}) {
    const std::string prefix = prefix_of(kind);
    if (text.starts_with(prefix)) return decode_body(kind, text.substr(prefix.size()));
  }
  return Error{Errc::invalid_argument,
               "this is not a join token, which begins with cluster-agent-, cluster-master- or "
               "cluster-user-; `cluster join-tokens create` prints one"};
}

bool is_user_name(const std::string& name) {
  constexpr const char* allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
  return !name.empty() && name.size() <= 64 && name != "master" &&
         name.find_first_not_of(allowed) == std::string::npos;
}

}  // namespace cluster::pki

#include "replog/forming/seal.hpp"

#include <algorithm>

#include "replog/forming/messages.hpp"
#include "runtime/net/tls/hmac.hpp"

namespace cluster::forming {
namespace {

constexpr char opening_mark = 1;
constexpr char sealed_mark = 2;
constexpr char refusal_mark = 3;
constexpr std::size_t opening_size = 2 + sizeof(Nonce);

Error refused() {
  return Error{Errc::permission, "it has another secret; all machines of a cluster are given one"};
}

}  // namespace

Bytes encode(const Opening& opening) {
  std::string text{opening_mark, static_cast<char>(opening.kind)};
  text.append(opening.nonce.data(), opening.nonce.size());
  return Bytes(std::move(text));
}

Result<Opening> decode_opening(ByteView bytes) {
  if (!bytes.empty() && bytes[0] == refusal_mark) return refused();
  bool is_opening = bytes.size() == opening_size && bytes[0] == opening_mark;
  bool is_of_kind = is_opening && (bytes[1] == static_cast<char>(KeyKind::secret) ||
                                   bytes[1] == static_cast<char>(KeyKind::members));
  if (!is_of_kind) return Error{Errc::protocol, "a session of the forming lane opens otherwise"};
  Opening opening{.kind = static_cast<KeyKind>(bytes[1])};
  std::copy_n(bytes.begin() + 2, opening.nonce.size(), opening.nonce.begin());
  return opening;
}

Bytes encode_refusal() { return Bytes(std::string(1, refusal_mark)); }

Seal::Seal(std::string secret, bool is_dialer, const Nonce& dialer, const Nonce& acceptor)
    : secret_(std::move(secret)), is_dialer_(is_dialer) {
  nonces_.append(dialer.data(), dialer.size()).append(acceptor.data(), acceptor.size());
}

std::string Seal::code_of(bool by_dialer, std::uint64_t number, ByteView message) const {
  std::string text = "cluster forming 1";
  text += nonces_;
  text += by_dialer ? 'd' : 'a';
  for (int shift = 0; shift < 64; shift += 8) text += static_cast<char>(number >> shift);
  text += message;
  return net::hmac_sha256(secret_, text);
}

Bytes Seal::seal(ByteView message) {
  std::string text(1, sealed_mark);
  text += code_of(is_dialer_, sent_++, message);
  text += message;
  return Bytes(std::move(text));
}

Result<Bytes> Seal::open(const Bytes& sealed) {
  constexpr std::size_t begin = 1 + net::hmac_size;
  ByteView view = sealed.view();
  if (!view.empty() && view[0] == refusal_mark) return refused();
  if (view.size() < begin || view[0] != sealed_mark) {
    return Error{Errc::protocol, "a message of the forming lane is not sealed"};
  }
  ByteView message = view.substr(begin);
  // Checked before the hash is computed, because anybody may have sent the message.
  if (message.size() > message_size_max) {
    return Error{Errc::protocol, "a message of the forming lane has " +
                                     std::to_string(message.size()) + " bytes; at most " +
                                     std::to_string(message_size_max) + " are allowed"};
  }
  std::string code = code_of(!is_dialer_, opened_++, message);
  if (!net::is_same_hmac(code, view.substr(1, net::hmac_size))) return refused();
  return sealed.slice(begin, message.size());
}

}  // namespace cluster::forming

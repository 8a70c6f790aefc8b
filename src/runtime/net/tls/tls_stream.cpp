#include "runtime/net/tls/tls_stream.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "runtime/net/tls/signing.hpp"
#include "runtime/peer_names.hpp"

namespace cluster::net {
namespace {

constexpr std::size_t record_size_max = 16 * 1024;
constexpr std::size_t batch_size = 256 * 1024;  // The amount to encrypt before it is sent.

constexpr ByteView no_identity = "it has only a secret, and has not joined a cluster";

// A list of one protocol for ALPN (RFC 7301), which begins with its length.
constexpr unsigned char enrollment_protocol[] = "\016cluster-enroll";
constexpr unsigned enrollment_protocol_size = sizeof enrollment_protocol - 1;
// With this one, a dialer says that it has a token instead of a certificate.
constexpr unsigned char token_protocol[] = "\015cluster-token";
constexpr unsigned token_protocol_size = sizeof token_protocol - 1;

bool asks_for_protocol(SSL* ssl, const unsigned char* protocol, std::size_t protocol_size) {
  constexpr std::size_t length_size = 2;
  const unsigned char* list = nullptr;
  std::size_t size = 0;
  return SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &list,
                                   &size) == 1 &&
         size == length_size + protocol_size &&
         std::memcmp(list + length_size, protocol, protocol_size) == 0;
}

std::string revocation_by(const TlsContext& context, const std::string& key,
                          const std::vector<std::string>& names) {
  const auto is_revoked = [&](const std::string& name) {
    return name.starts_with("cluster:") && context.is_revoked(name);
  };
  const bool is_rejected = context.is_revoked(key) || std::ranges::any_of(names, is_revoked);
  return is_rejected ? "its certificate is revoked" : "";
}

// True if both ends have derived their CA from a secret. Their certificates name nobody then.
bool shares_secret(const TlsContext& context, const runtime::PeerIdentity& peer) {
  const auto is_holder = [](const runtime::PeerIdentity& one) {
    return std::ranges::contains(one.names, runtime::secret_holder_name);
  };
  return is_holder(peer) && !context.is_anonymous() &&
         is_holder(identity_of(SSL_CTX_get0_certificate(context.get())));
}

std::string problem_with_dialed(const TlsContext& context, X509* certificate,
                                const WantedPeer& wanted) {
  std::string problem = problem_with(certificate, wanted);
  if (!problem.empty() && shares_secret(context, identity_of(certificate))) problem.clear();
  return problem;
}

// Returns the next record of the queue: in place if possible, otherwise copied together.
ByteView next_record(SendQueue& queue, std::array<char, record_size_max>& buffer) {
  std::array<iovec, 64> pieces;
  std::size_t count = queue.gather(pieces);
  auto view = [](const iovec& piece) {
    return ByteView(static_cast<const char*>(piece.iov_base), piece.iov_len);
  };
  if (count == 1 || pieces[0].iov_len >= buffer.size()) {
    return view(pieces[0]).substr(0, buffer.size());
  }
  std::size_t size = 0;
  for (std::size_t i = 0; i < count && size < buffer.size(); ++i) {
    ByteView part = view(pieces[i]).substr(0, buffer.size() - size);
    std::memcpy(buffer.data() + size, part.data(), part.size());
    size += part.size();
  }
  return {buffer.data(), size};
}

}  // namespace

// The BIO that OpenSSL uses: it reads `incoming_` and writes `unsent_`.
struct StreamBio {
  static TlsStream& stream_of(BIO* bio) { return *static_cast<TlsStream*>(BIO_get_data(bio)); }

  static int read(BIO* bio, char* to, int size) {
    BIO_clear_retry_flags(bio);
    ByteView& incoming = stream_of(bio).incoming_;
    if (incoming.empty()) {
      BIO_set_retry_read(bio);
      return -1;
    }
    std::size_t take = std::min(static_cast<std::size_t>(size), incoming.size());
    std::memcpy(to, incoming.data(), take);
    incoming.remove_prefix(take);
    return static_cast<int>(take);
  }

  static int write(BIO* bio, const char* from, int size) {
    TlsStream& stream = stream_of(bio);
    BIO_clear_retry_flags(bio);
    if (stream.unsent_.empty()) stream.unsent_.swap(stream.spare_);
    stream.unsent_.append(from, static_cast<std::size_t>(size));
    return size;
  }

  static long control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static const BIO_METHOD* method() {
    static const BIO_METHOD* made = [] {
      BIO_METHOD* fresh = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "cluster");
      BIO_meth_set_read(fresh, read);
      BIO_meth_set_write(fresh, write);
      BIO_meth_set_ctrl(fresh, control);
      return fresh;
    }();
    return made;
  }
};

TlsStream::TlsStream(std::shared_ptr<TlsContext> context, std::string& spare,
                     bool needs_certificate)
    : context_(std::move(context)),
      spare_(spare),
      needs_certificate_(needs_certificate),
      ssl_(SSL_new(context_->get())) {
  begin();
  if (!needs_certificate) SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER, on_verify);
  SSL_set_accept_state(ssl_.get());
}

TlsStream::TlsStream(std::shared_ptr<TlsContext> context, std::string& spare, WantedPeer wanted)
    : context_(std::move(context)),
      spare_(spare),
      wanted_(std::move(wanted)),
      place_(to_string(wanted_->endpoint) + " " + std::to_string(static_cast<int>(wanted_->lane)) +
             " " + std::to_string(wanted_->member.value())),
      ssl_(SSL_new(context_->get())) {
  begin();
  SSL_set_connect_state(ssl_.get());
  if (const ByteView list = protocol_list_of(wanted_->priority); !list.empty()) {
    const std::vector<unsigned char> bytes(list.begin(), list.end());
    SSL_set_alpn_protos(ssl_.get(), bytes.data(), static_cast<unsigned>(bytes.size()));
  }
  is_enrollment_ = wanted_->lane == runtime::Lane::enrollment;
  if (is_enrollment_)
    SSL_set_alpn_protos(ssl_.get(), enrollment_protocol, enrollment_protocol_size);
  if (context_->is_anonymous())
    SSL_set_alpn_protos(ssl_.get(), token_protocol, token_protocol_size);
  const std::string name = dns_name_of(wanted_->endpoint.host);
  if (!name.empty()) SSL_set_tlsext_host_name(ssl_.get(), name.c_str());
  if (auto session = context_->find_session(place_)) SSL_set_session(ssl_.get(), session.get());
  ERR_clear_error();
  // This creates the first message; the rest follows with the peer's response.
  SSL_do_handshake(ssl_.get());
}

void TlsStream::begin() {
  CLUSTER_CHECK(ssl_ != nullptr, "OpenSSL has memory for a connection");
  BIO* bio = BIO_new(StreamBio::method());
  CLUSTER_CHECK(bio != nullptr, "OpenSSL has memory for a connection");
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(), this);
}

TlsStream::~TlsStream() {
  // OpenSSL does not resume the session of a connection that ended without a closing alert. Ours
  // usually end that way, and a truncated message is detected elsewhere.
  OpensslUse use;
  if (use && is_ready_ && !is_over_) {
    SSL_set_shutdown(ssl_.get(), SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
  }
}

TlsStream::Received TlsStream::receive(ByteView cipher, std::span<char> plain) {
  Received received;
  OpensslUse use;
  if (!use) is_over_ = true;
  if (is_over_) return received;
  incoming_ = cipher;
  ERR_clear_error();
  if (!is_ready_ && !shake_hands(received)) return received;
  while (received.plain_size < plain.size()) {
    auto room = plain.subspan(received.plain_size);
    int size = SSL_read(ssl_.get(), room.data(), static_cast<int>(room.size()));
    if (size > 0) {
      received.plain_size += static_cast<std::size_t>(size);
      if (incoming_.empty() && SSL_has_pending(ssl_.get()) == 0) return received;
      continue;
    }
    int why = SSL_get_error(ssl_.get(), size);
    received.is_half_closed = why == SSL_ERROR_ZERO_RETURN && allows_half_close_;
    if (why == SSL_ERROR_WANT_READ || received.is_half_closed) return received;
    is_over_ = true;
    // Otherwise the peer has closed the TLS connection; the session learns that from the end of
    // TCP.
    if (why != SSL_ERROR_ZERO_RETURN) received.failure = take_failure();
    return received;
  }
  received.has_more = true;
  return received;
}

bool TlsStream::shake_hands(Received& received) {
  int outcome = SSL_do_handshake(ssl_.get());
  if (outcome != 1) {
    if (SSL_get_error(ssl_.get(), outcome) == SSL_ERROR_WANT_READ) return false;
    is_over_ = true;
    received.failure = take_failure();
    return false;
  }
  // This check is repeated here, because OpenSSL does not check the certificate of a resumed
  // session.
  X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  if (certificate == nullptr && !needs_certificate_) {
    peer_.is_anonymous = true;
    is_ready_ = true;
    return true;
  }
  if (certificate != nullptr && is_enrollment_) {
    peer_.unverified = pem_of(certificate);
    is_ready_ = true;
    return true;
  }
  std::string problem =
      certificate == nullptr ? "it showed no certificate" : problem_of_peer(certificate);
  if (!problem.empty()) {
    is_over_ = true;
    received.failure = Error{Errc::permission, std::move(problem)};
    return false;
  }
  peer_ = identity_of(certificate);
  peer_.is_authenticated = !shares_secret(*context_, peer_);
  peer_key_ = fingerprint_of(certificate).substr(0, key_id_size);
  is_ready_ = true;
  return true;
}

std::string TlsStream::revocation_in(const TlsContext& current) const {
  if (&current == context_.get()) return {};  // The handshake checks this one.
  if (current.epoch() > context_->epoch()) return "the CA was replaced; connect again";
  return revocation_by(current, peer_key_, peer_.names);
}

std::string TlsStream::problem_of_peer(X509* certificate) const {
  if (SSL_get_verify_result(ssl_.get()) != X509_V_OK) return "its certificate was not verified";
  std::string problem = problem_of_time(certificate);
  if (problem.empty() && wanted_) problem = problem_with_dialed(*context_, certificate, *wanted_);
  return problem;
}

Error TlsStream::take_failure() {
  unsigned long code = ERR_peek_last_error();
  int reason = ERR_GET_LIB(code) == ERR_LIB_SSL ? ERR_GET_REASON(code) : 0;
  std::string words = take_openssl_error();
  // A new copy waits at the address of a lost member. That says nothing about our own certificate.
  if (refusal_ == no_identity) return Error{Errc::unreachable, refusal_};
  if (!refusal_.empty()) return Error{Errc::permission, refusal_};
  if (reason > SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + 255) {
    return Error{Errc::permission, describe_alert(reason - SSL_AD_REASON_OFFSET)};
  }
  switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return Error{Errc::permission, "it showed no certificate"};
    case SSL_R_UNSUPPORTED_PROTOCOL:
      return Error{Errc::unsupported, describe_alert(SSL_AD_PROTOCOL_VERSION)};
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
      return Error{Errc::protocol, "it does not speak TLS (" + words + ")"};
    default: return Error{Errc::protocol, "TLS failed: " + words};
  }
}

Result<void> TlsStream::encrypt(SendQueue& queue) {
  CLUSTER_CHECK(is_ready_, "nothing is encrypted before the handshake is over");
  OpensslUse use;
  if (!use) is_over_ = true;
  std::array<char, record_size_max> buffer;
  while (!is_over_ && !queue.is_empty() && unsent().size() < batch_size) {
    ByteView record = next_record(queue, buffer);
    ERR_clear_error();
    int size = SSL_write(ssl_.get(), record.data(), static_cast<int>(record.size()));
    if (size <= 0) {
      is_over_ = true;
      return take_failure();
    }
    queue.consume(static_cast<std::size_t>(size));
  }
  return {};
}

void TlsStream::end() {
  OpensslUse use;
  if (!use || !is_ready_ || is_over_) return;
  is_over_ = true;
  ERR_clear_error();
  SSL_shutdown(ssl_.get());
}

void TlsStream::say_raw(ByteView words) {
  is_over_ = true;
  unsent_.append(words);
}

void TlsStream::sent(std::size_t bytes) {
  sent_ += bytes;
  CLUSTER_CHECK(sent_ <= unsent_.size(), "what was sent was unsent", sent_, unsent_.size());
  if (sent_ < unsent_.size()) return;
  sent_ = 0;
  unsent_.clear();
  if (spare_.capacity() < unsent_.capacity()) spare_.swap(unsent_);
  std::string().swap(unsent_);
}

int TlsStream::on_client_hello(SSL* ssl, int*, void*) {
  auto& stream = *static_cast<TlsStream*>(SSL_get_app_data(ssl));
  if (!stream.allows_enrollment_) return SSL_CLIENT_HELLO_SUCCESS;
  if (asks_for_protocol(ssl, token_protocol, token_protocol_size)) {
    stream.needs_certificate_ = false;
    SSL_set_verify(ssl, SSL_VERIFY_PEER, on_verify);
  } else if (asks_for_protocol(ssl, enrollment_protocol, enrollment_protocol_size)) {
    stream.is_enrollment_ = true;
    // Resumption skips verification, so this session must never be resumed on another lane.
    SSL_set_session_id_context(ssl, enrollment_protocol, enrollment_protocol_size);
    SSL_set_options(ssl, SSL_OP_NO_TICKET);
    SSL_set_num_tickets(ssl, 0);
  }
  return SSL_CLIENT_HELLO_SUCCESS;
}

int TlsStream::on_verify(int is_good, X509_STORE_CTX* check) {
  auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto& stream = *static_cast<TlsStream*>(SSL_get_app_data(ssl));
  X509* certificate = X509_STORE_CTX_get_current_cert(check);
  if (stream.is_enrollment_) return 1;
  if (is_good != 1) {
    const runtime::PeerIdentity shown = identity_of(X509_STORE_CTX_get0_cert(check));
    stream.refusal_ = describe_verification(X509_STORE_CTX_get_error(check), certificate);
    if (std::ranges::contains(shown.names, runtime::secret_holder_name))
      stream.refusal_ =
          shares_secret(*stream.context_, shown) ? "it has another secret" : no_identity;
    return 0;
  }
  if (X509_STORE_CTX_get_error_depth(check) > 0) return 1;
  stream.refusal_ =
      revocation_by(*stream.context_, fingerprint_of(certificate).substr(0, key_id_size),
                    identity_of(certificate).names);
  if (!stream.refusal_.empty()) {
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    return 0;
  }
  if (!stream.wanted_) return 1;
  stream.refusal_ = problem_with_dialed(*stream.context_, certificate, *stream.wanted_);
  if (stream.refusal_.empty()) return 1;
  X509_STORE_CTX_set_error(check, X509_V_ERR_HOSTNAME_MISMATCH);
  return 0;
}

// Returning 1 takes ownership of the session.
int TlsStream::on_new_session(SSL* ssl, SSL_SESSION* session) {
  auto& stream = *static_cast<TlsStream*>(SSL_get_app_data(ssl));
  if (!stream.wanted_ || !stream.wanted_->may_resume || stream.is_enrollment_) return 0;
  stream.context_->remember_session(stream.place_, SslSessionPointer(session));
  return 1;
}

}  // namespace cluster::net

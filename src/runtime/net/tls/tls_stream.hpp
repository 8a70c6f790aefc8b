// One end of a TLS connection: converts ciphertext to plaintext and back. It uses no socket.
//
// OpenSSL's own socket BIO writes with write(2), which raises SIGPIPE in the host. Ours reads from
// the bytes that a session received, and writes into a buffer that the session sends.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/net/sessions/send_queue.hpp"
#include "runtime/net/tls/openssl.hpp"
#include "runtime/net/tls/tls_context.hpp"
#include "runtime/net/tls/tls_peer.hpp"

namespace cluster::net {

class TlsStream {
 public:
  // `spare` provides memory while there is something to send, so that an idle stream needs none.
  // This accepts. `needs_certificate`: false also admits peers that show no certificate.
  TlsStream(std::shared_ptr<TlsContext>, std::string& spare, bool needs_certificate = true);
  TlsStream(std::shared_ptr<TlsContext>, std::string& spare, WantedPeer);  // Dials.
  ~TlsStream();
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  struct Received {
    std::size_t plain_size = 0;  // The size of the plaintext at the start of the buffer.
    // The buffer was too small: call `receive` again without new ciphertext.
    bool has_more = false;
    std::optional<Error> failure;  // Applies after that plaintext; the stream has ended.
    bool is_half_closed = false;   // See `allow_half_close`.
  };
  // Continues the handshake, and decrypts complete records.
  Received receive(ByteView cipher, std::span<char> plain);

  // True once the handshake is complete: `encrypt` may be called, and the peer is known.
  bool is_ready() const { return is_ready_; }
  bool is_over() const { return is_over_; }
  // Keeps the stream open for sending after the peer has closed its side.
  void allow_half_close() { allows_half_close_ = true; }
  // Keeps the buffers between records, because a busy stream must not allocate for each record.
  void keep_buffers() { SSL_clear_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS); }
  bool is_resumed() const { return SSL_session_reused(ssl_.get()) == 1; }
  const runtime::PeerIdentity& peer() const { return peer_; }

  // Lets the dialer ask for a handshake in which certificates are not verified, or it has none.
  void allow_enrollment() { allows_enrollment_ = true; }
  // True for such a handshake. The connection must carry nothing but the enrollment lane.
  bool is_enrollment() const { return is_enrollment_; }
  // Returns why this context rejects the peer; "" if it does not.
  std::string revocation_in(const TlsContext&) const;

  // Encrypts queued data, up to one batch, in records that are as large as possible.
  Result<void> encrypt(SendQueue&);
  void end();              // Tells the peer that no more data follows.
  void say_raw(ByteView);  // Sends unencrypted bytes to a peer that does not speak TLS.

  ByteView unsent() const { return ByteView(unsent_).substr(sent_); }
  void sent(std::size_t bytes);  // Removes the first `bytes` of `unsent`.

  // OpenSSL's callbacks.
  static int on_client_hello(SSL*, int* alert, void*);
  static int on_verify(int is_good, X509_STORE_CTX*);
  static int on_new_session(SSL*, SSL_SESSION*);

 private:
  friend struct StreamBio;

  void begin();
  bool shake_hands(Received&);  // Returns false if it must wait, or has failed.
  std::string problem_of_peer(X509*) const;
  Error take_failure();

  std::shared_ptr<TlsContext> context_;
  std::string& spare_;
  std::optional<WantedPeer> wanted_;  // None: this end accepts.
  bool needs_certificate_ = true;
  std::string place_;  // The key under which a session is stored for resumption.
  SslPointer ssl_;
  ByteView incoming_;  // Ciphertext; set only during a call.
  std::string unsent_;
  std::size_t sent_ = 0;  // How much of `unsent_` has been sent.
  std::string refusal_;   // Why the peer's certificate was refused.
  runtime::PeerIdentity peer_;
  std::string peer_key_;  // The id of its key.
  bool allows_enrollment_ = false;
  bool is_enrollment_ = false;
  bool is_ready_ = false;
  bool is_over_ = false;
  bool allows_half_close_ = false;
};

}  // namespace cluster::net

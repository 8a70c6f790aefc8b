#include "adapters/v1client/tls_channel.hpp"

#include <array>
#include <utility>

#include "runtime/net/sessions/send_queue.hpp"
#include "runtime/net/tls/tls_stream.hpp"
#include "runtime/transport.hpp"

namespace cluster::v1client {

namespace {

// The caller's buffer must hold all that one call decrypts, with the record that was incomplete
// before.
constexpr std::size_t cipher_size = Channel::receive_size_min / 2;

class TlsChannel final : public Channel {
 public:
  TlsChannel(std::unique_ptr<Channel> plain, std::shared_ptr<net::TlsContext> context,
             std::string& spare, const Endpoint& server)
      : plain_(std::move(plain)),
        server_(server),
        stream_(std::move(context), spare, {.endpoint = server, .lane = runtime::Lane::admin}) {}

  Result<void> shake_hands(Deadline deadline) {
    auto sent = send_encrypted(deadline);
    std::array<char, receive_size_min> buffer;
    while (sent && !stream_.is_ready()) {
      auto received = receive_some(buffer, deadline);
      if (!received) return std::move(received).error();
      if (stream_.is_over()) return failure("it closed the connection during the handshake");
      early_.append(buffer.data(), *received);
    }
    return sent;
  }

  Result<void> send(std::string_view data, Deadline deadline) override {
    net::SendQueue queue;
    queue.push_raw(data);
    while (!queue.is_empty()) {
      if (stream_.is_over()) return failure("it has closed the connection");
      if (auto encrypted = stream_.encrypt(queue); !encrypted) return encrypted;
      if (auto sent = send_encrypted(deadline); !sent) return sent;
    }
    return {};
  }

  Result<std::size_t> receive(std::span<char> buffer, Deadline deadline) override {
    if (!early_.empty()) {
      const std::size_t size = early_.copy(buffer.data(), buffer.size());
      early_.erase(0, size);
      return size;
    }
    while (!stream_.is_over()) {
      auto received = receive_some(buffer, deadline);
      if (!received || *received > 0) return received;
    }
    return std::size_t{0};
  }

  // Servers send data for later sessions after the handshake, which is not for the caller.
  bool is_quiet() override {
    std::array<char, receive_size_min> buffer;
    while (early_.empty() && !stream_.is_over()) {
      if (plain_->is_quiet()) return true;
      auto received = receive_some(buffer, std::chrono::steady_clock::now());
      if (!received) return false;
      early_.append(buffer.data(), *received);
    }
    return false;
  }

 private:
  // Returns the size of what is decrypted now, which may be 0.
  Result<std::size_t> receive_some(std::span<char> buffer, Deadline deadline) {
    std::array<char, cipher_size> cipher;
    auto size = plain_->receive(cipher, deadline);
    if (!size) return size;
    if (*size == 0) {
      stream_.end();
      return stream_.is_ready() ? Result<std::size_t>(std::size_t{0})
                                : failure("it closed the connection during the handshake");
    }
    auto received = stream_.receive({cipher.data(), *size}, buffer);
    auto sent = send_encrypted(deadline);  // The handshake's next message, or the reason to end it.
    if (received.plain_size > 0) return received.plain_size;
    if (received.failure) return failure(received.failure->context);
    if (!sent) return std::move(sent).error();
    return std::size_t{0};
  }

  Result<void> send_encrypted(Deadline deadline) {
    const std::string_view data = stream_.unsent();
    if (data.empty()) return {};
    auto sent = plain_->send(data, deadline);
    if (sent) stream_.sent(data.size());
    return sent;
  }

  Error failure(const std::string& what) const {
    return Error{Errc::unreachable, to_string(server_) + ": TLS: " + what};
  }

  const std::unique_ptr<Channel> plain_;
  const Endpoint server_;
  net::TlsStream stream_;
  std::string early_;  // Decrypted before anybody asked for it.
};

}  // namespace

Result<std::unique_ptr<Channel>> open_tls(std::unique_ptr<Channel> plain,
                                          std::shared_ptr<net::TlsContext> context,
                                          std::string& spare, const Endpoint& server,
                                          Deadline deadline) {
  auto channel = std::make_unique<TlsChannel>(std::move(plain), std::move(context), spare, server);
  if (auto ready = channel->shake_hands(deadline); !ready) return std::move(ready).error();
  return std::unique_ptr<Channel>(std::move(channel));
}

}  // namespace cluster::v1client

#include "bench/calls/body.hpp"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <stdexcept>
#include <string>

#include "bench/log/authority.hpp"
#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace bench {
namespace {

namespace net = cluster::net;

void require(bool is_done, const std::string& what) {
  if (!is_done) throw std::runtime_error("the plain TLS stream cannot " + what);
}

net::SslPointer tls_on(int socket) {
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const net::SslContextPointer context(SSL_CTX_new(TLS_method()));
  SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context.get(), "TLS_AES_128_GCM_SHA256");
  SSL_CTX_set_read_ahead(context.get(), 1);
  net::SslPointer ssl(SSL_new(context.get()));
  require(ssl && SSL_set_fd(ssl.get(), socket) == 1, "start");
  return ssl;
}

void receive(int listener, std::size_t parts, BodyResult& result) {
  const auto own = new_authority();
  const auto ssl = tls_on(::accept(listener, nullptr, nullptr));
  SSL_use_certificate(ssl.get(), net::read_certificate(net::open_pem(own.certificate).get()).get());
  SSL_use_PrivateKey(ssl.get(), net::read_key(net::open_pem(own.key).get()).get());
  require(SSL_accept(ssl.get()) == 1, "accept");
  std::string part(body_part_size, '\0');
  for (std::size_t left = parts * body_part_size, size = 0; left > 0; left -= size)
    require(SSL_read_ex(ssl.get(), part.data(), part.size(), &size) == 1, "read");
  result.receiver_memory_mib = peak_memory_mib();
  require(SSL_write(ssl.get(), "!", 1) == 1, "respond");
}

void send(int socket, std::size_t parts, pid_t receiver, BodyResult& result) {
  const auto ssl = tls_on(socket);
  require(SSL_connect(ssl.get()) == 1, "shake hands");
  const std::string part(body_part_size, 'x');
  const auto cpu_us = [&] { return processor_micros(::getpid()) + processor_micros(receiver); };
  const double cpu_before = cpu_us();
  const auto begin = Clock::now();
  for (std::size_t i = 0, size = 0; i < parts; ++i)
    require(SSL_write_ex(ssl.get(), part.data(), part.size(), &size) == 1, "write");
  char response = 0;
  require(SSL_read(ssl.get(), &response, 1) == 1, "get its response");
  result.seconds = micros(Clock::now() - begin) / 1e6;
  result.cpu_s = (cpu_us() - cpu_before) / 1e6;
  result.sender_memory_mib = peak_memory_mib();
}

}  // namespace

double peak_memory_mib() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_maxrss) / 1024;
}

BodyResult send_by_openssl(std::size_t parts) {
  auto& result = shared<BodyResult>();
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* raw = reinterpret_cast<sockaddr*>(&address);
  socklen_t length = sizeof address;
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  require(listener >= 0 && ::bind(listener, raw, length) == 0 && ::listen(listener, 1) == 0 &&
              ::getsockname(listener, raw, &length) == 0,
          "listen");
  const Child receiver([&](const std::function<void()>& wait_for_end) {
    receive(listener, parts, result);
    wait_for_end();
  });
  ::close(listener);
  Child sender([&](const std::function<void()>&) {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    require(socket >= 0 && ::connect(socket, raw, length) == 0, "connect");
    send(socket, parts, receiver.id(), result);
  });
  require(sender.wait(600), "finish");
  return result;
}

}  // namespace bench

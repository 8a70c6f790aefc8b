#include "adapters/v1client/libprocess_settings.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <string>
#include <string_view>

#include "base/text/parse.hpp"

namespace cluster::v1client {

namespace {

std::string value_of(const Environment& variable, const char* name) {
  const char* const value = variable(name);
  return value == nullptr ? "" : value;
}

Result<std::uint16_t> read_port(const Environment& variable, const char* name) {
  const std::string text = value_of(variable, name);
  if (text.empty()) return std::uint16_t{0};
  if (const auto port = to_number<std::uint16_t>(text)) return *port;
  return Error{Errc::invalid_argument,
               std::string(name) + " is '" + text + "', which is no port from 1 to 65535"};
}

// Returns the IPv4 address of this machine's name, as Mesos does.
Result<std::string> own_host() {
  std::array<char, 256> name{};
  ::gethostname(name.data(), name.size() - 1);
  addrinfo hints{};
  hints.ai_family = AF_INET;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(name.data(), nullptr, &hints, &found); code != 0) {
    return Error{Errc::invalid_argument, std::string("the address of this machine, '") +
                                             name.data() + "', is unknown (" +
                                             ::gai_strerror(code) + "): set LIBPROCESS_IP"};
  }
  std::array<char, INET_ADDRSTRLEN> text{};
  ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(found->ai_addr)->sin_addr, text.data(),
              text.size());
  ::freeaddrinfo(found);
  return std::string(text.data());
}

}  // namespace

const char* own_variable(const char* name) { return std::getenv(name); }

Result<std::optional<CertificateFiles>> read_tls_settings(const Environment& variable) {
  const std::string enabled = value_of(variable, "LIBPROCESS_SSL_ENABLED");
  if (enabled.empty() || enabled == "0" || enabled == "false") {
    return std::optional<CertificateFiles>();
  }
  if (enabled != "1" && enabled != "true") {
    return Error{Errc::invalid_argument,
                 "LIBPROCESS_SSL_ENABLED is '" + enabled + "'; it must be true or false"};
  }
  const CertificateFiles files{.chain = value_of(variable, "LIBPROCESS_SSL_CERT_FILE"),
                               .key = value_of(variable, "LIBPROCESS_SSL_KEY_FILE"),
                               .authorities = value_of(variable, "LIBPROCESS_SSL_CA_FILE")};
  if (files.authorities.empty()) {
    return Error{Errc::invalid_argument,
                 "LIBPROCESS_SSL_ENABLED needs the cluster's CA in LIBPROCESS_SSL_CA_FILE; "
                 "`cluster apis env mesos --direct` sets both"};
  }
  if (files.chain.empty() != files.key.empty()) {
    return Error{Errc::invalid_argument,
                 "set both LIBPROCESS_SSL_CERT_FILE and LIBPROCESS_SSL_KEY_FILE, or neither if the "
                 "framework has a token"};
  }
  return std::optional(files);
}

Result<OwnAddress> read_own_address(const Environment& variable) {
  auto port = read_port(variable, "LIBPROCESS_PORT");
  if (!port) return std::move(port).error();
  auto advertised_port = read_port(variable, "LIBPROCESS_ADVERTISE_PORT");
  if (!advertised_port) return std::move(advertised_port).error();
  Result<std::string> host = value_of(variable, "LIBPROCESS_IP");
  if (host->empty()) host = own_host();
  if (!host) return std::move(host).error();
  const std::string advertised_host = value_of(variable, "LIBPROCESS_ADVERTISE_IP");
  return OwnAddress{.listen = {*host, *port},
                    .advertise = {advertised_host.empty() ? *host : advertised_host,
                                  *advertised_port == 0 ? *port : *advertised_port}};
}

}  // namespace cluster::v1client

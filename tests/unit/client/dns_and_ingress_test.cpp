// Tests the DNS server and the ingress inside a program that embeds a node.
#include <poll.h>

#include <chrono>
#include <functional>

#include "cluster/dns_server.hpp"
#include "cluster/ingress.hpp"
#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

// Returns the first packet of the response, or "" if there is none.
std::string exchange_with(int type, std::uint16_t port, std::string_view request) {
  const int socket = ::socket(AF_INET, type | SOCK_CLOEXEC, 0);
  sockaddr_in address{
      .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  pollfd readable{.fd = socket, .events = POLLIN};
  std::string response(4096, '\0');
  const bool is_ready =
      ::connect(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
      ::send(socket, request.data(), request.size(), MSG_NOSIGNAL) > 0 &&
      ::poll(&readable, 1, 10'000) == 1;
  const ssize_t size = is_ready ? ::recv(socket, response.data(), response.size(), 0) : 0;
  ::close(socket);
  return response.substr(0, size > 0 ? static_cast<std::size_t>(size) : 0);
}

bool resolves_shop(const DnsServer& server) {
  using namespace std::string_view_literals;
  const auto query = "id\0\0\0\1\0\0\0\0\0\0\4shop\4test\0\0\1\0\1"sv;
  return exchange_with(SOCK_DGRAM, server.endpoint().port, query).ends_with("\177\0\0\1"sv);
}

bool comes_true(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (std::chrono::steady_clock::now() < deadline) {
    if (condition()) return true;
    ::poll(nullptr, 0, 10);
  }
  return false;
}

TEST_CASE("an embedded DNS server follows deployments and outlasts its node", "[dns]") {
  EmbeddedCluster cluster;
  const auto server = value_of(
      DnsServer::start(cluster.nodes[0].client(), {.listen = {"127.0.0.1", 0}, .domain = "test"}));
  CHECK_FALSE(resolves_shop(server));

  const auto spec = JobSpec::parse("name = 'shop'\nkind = 'service'\nshell = 'exec sleep 600'");
  value_of(cluster.nodes[0].client().service_api().deploy(value_of(spec)));
  CHECK(comes_true([&] { return resolves_shop(server); }));

  cluster.nodes[0].close();
  CHECK(resolves_shop(server));
  cluster.nodes[0] = value_of(Node::open(cluster.runtime, {.directory = cluster.folder + "/0"}));
}

TEST_CASE("an embedded ingress listens until it is destroyed", "[ingress]") {
  EmbeddedCluster cluster(1, 0);
  const IngressOptions options{.directory = cluster.folder + "/ingress",
                               .http = {"127.0.0.1", free_port()}};
  const auto get = [&] {
    return exchange_with(SOCK_STREAM, options.http.port, "GET / HTTP/1.1\r\nHost: unknown\r\n\r\n");
  };
  {
    const auto ingress = Ingress::start(cluster.nodes[0].client(), options);
    if (!ingress && ingress.error().code == Errc::unsupported)
      return MARK_SKIPPED("haproxy is not installed");
    REQUIRE(static_cast<bool>(ingress));

    CHECK(comes_true([&] { return get().starts_with("HTTP/1.1 404"); }));
    CHECK(Ingress::start(cluster.connect(), options).error().code == Errc::already_exists);
  }
  CHECK(get().empty());
}

TEST_CASE("a node runs its ingress until it is closed", "[ingress]") {
  EmbeddedCluster cluster(1, 0);
  const Endpoint http{"127.0.0.1", free_port()};
  const auto checked = Ingress::check({.directory = cluster.folder, .http = http});
  if (!checked && checked.error().code == Errc::unsupported)
    return MARK_SKIPPED("haproxy is not installed");
  const auto get = [&] {
    return exchange_with(SOCK_STREAM, http.port, "GET / HTTP/1.1\r\nHost: unknown\r\n\r\n");
  };
  cluster.nodes[0].close();
  NodeOptions options{.directory = cluster.folder + "/0", .ingress = IngressOptions{.http = http}};

  Node node = value_of(Node::open(cluster.runtime, options));

  CHECK(comes_true([&] { return get().starts_with("HTTP/1.1 404"); }));
  node.close();
  CHECK(get().empty());
  options.ingress->https = Endpoint{"127.0.0.1", free_port()};
  options.ingress->acme.emplace();
  CHECK(Node::open(cluster.runtime, options).error().context.ends_with("needs TLS"));
}

TEST_CASE("the DNS server and the ingress reject invalid options", "[dns][ingress]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();
  const std::string directory = cluster.folder + "/ingress";
  const Endpoint listen{"127.0.0.1", free_port()};

  for (const IngressOptions& options :
       std::vector<IngressOptions>{{.http = listen},
                                   {.directory = directory, .http = {"localhost", listen.port}},
                                   {.directory = directory, .http = {listen.host, 0}},
                                   {.directory = directory, .http = listen, .https = listen},
                                   {.directory = directory, .http = listen, .tcp_last = 5}}) {
    CHECK(Ingress::start(client, options).error().code == Errc::invalid_argument);
  }
  CHECK(DnsServer::start(client, {.listen = listen, .domain = "a..b"}).error().code ==
        Errc::invalid_argument);
  CHECK(DnsServer::start(client, {.listen = listen, .ttl = Duration(-1)}).error().code ==
        Errc::invalid_argument);
}

}  // namespace
}  // namespace cluster::test

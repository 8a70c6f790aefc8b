// Tests the C API of runtimes whose host accepts and dials the connections.
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <string>

#include "tests/bindings/calls.hpp"

namespace cluster::test {
namespace {

constexpr std::uint64_t host_dial_tag = 99;

void use_host_port(Host& host) {
  cluster_runtime_close(host.runtime);
  cluster_runtime_options options = CLUSTER_RUNTIME_OPTIONS_INIT;
  options.queue = host.queue;
  options.insecure = 1;
  options.dial_tag = host_dial_tag;
  options.dial_timeout_ms = 60'000;
  REQUIRE(cluster_runtime_open(&options, &host.runtime) == CLUSTER_OK);
}

// Returns the code of a call that must close its socket.
template <class Give>
std::int32_t refusal_of_socket(Give give) {
  int pair[2];
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
  const std::int32_t code = give(pair[1]);
  char byte = 0;
  CHECK(::recv(pair[0], &byte, 1, MSG_DONTWAIT) == 0);
  ::close(pair[0]);
  return code;
}

}  // namespace

TEST_CASE("a C host responds to dial events and hands over accepted sockets", "[c][port]") {
  Host host;
  use_host_port(host);
  cluster_log_options options = host.alone("log");
  options.serve_clients = 1;
  cluster_log* log = nullptr;
  REQUIRE(cluster_log_open(host.runtime, &options, &log) == CLUSTER_OK);
  const std::string address = "127.0.0.1:" + std::to_string(options.members->port);
  cluster_log_client_options how = CLUSTER_LOG_CLIENT_OPTIONS_INIT;
  how.cluster = options.cluster;
  how.members = address.c_str();
  cluster_log_client* client = nullptr;
  REQUIRE(cluster_log_client_open(host.runtime, &how, &client) == CLUSTER_OK);

  const std::uint64_t first = host.next(host_dial_tag).event.a;
  CHECK(cluster_dial_fail(host.runtime, first, "not now") == CLUSTER_OK);
  CHECK(refusal_of_socket([&](int end) {
          return cluster_dial_complete(host.runtime, first, end, nullptr);
        }) == CLUSTER_E_NOT_FOUND);
  const std::uint64_t second = host.next(host_dial_tag).event.a;
  int pair[2];
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
  CHECK(cluster_runtime_accept(host.runtime, pair[0], nullptr, address.c_str()) == CLUSTER_OK);
  CHECK(cluster_dial_complete(host.runtime, second, pair[1], nullptr) == CLUSTER_OK);

  CHECK(host.done(cluster_log_client_append(client, slice("x"), nullptr, 1), 1) > 0);
  cluster_log_client_close(client);
  cluster_log_close(log);
}

TEST_CASE("the C API closes every socket that it refuses", "[c][port]") {
  Host host;
  cluster_connection given = CLUSTER_CONNECTION_INIT;
  const auto give = [&](int end) {
    return cluster_runtime_accept(host.runtime, end, &given, nullptr);
  };
  CHECK(refusal_of_socket(give) == CLUSTER_E_INVALID_ARGUMENT);
  use_host_port(host);
  CHECK(refusal_of_socket(give) == CLUSTER_E_NOT_FOUND);

  SECTION("a struct without its size") { given.size = 0; }
  SECTION("an id without its kind") { given.member = 2; }
  SECTION("an unknown kind") { given.peer = 9; }
  SECTION("a malformed address") { given.address = "no port"; }

  CHECK(refusal_of_socket(give) == CLUSTER_E_INVALID_ARGUMENT);
}

}  // namespace cluster::test

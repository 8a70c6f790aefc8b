// Tests logs whose host accepts and dials the connections. The hosts here use socket pairs.
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "cluster/connections.hpp"
#include "cluster/log.hpp"
#include "cluster/log_client.hpp"
#include "cluster/log_host.hpp"
#include "runtime/net/socket.hpp"
#include "tests/unit/net/tls_support.hpp"
#include "tests/unit/replog/support.hpp"

namespace cluster::host_port_test {
namespace {

using Catch::Contains;
using net_test::eventually;
const CallOptions patiently{.timeout = std::chrono::seconds(60)};

std::array<int, 2> socket_pair(int type = SOCK_STREAM) {
  std::array<int, 2> ends{-1, -1};
  ::socketpair(AF_UNIX, type, 0, ends.data());
  return ends;
}

bool is_hung_up(int end) {
  char byte = 0;
  const bool is_ended = eventually([&] { return ::recv(end, &byte, 1, MSG_DONTWAIT) == 0; });
  ::close(end);
  return is_ended;
}

Result<HostConnection> never_dial(const DialRequest&) {
  return Error{Errc::unreachable, "no route"};
}

Errc refusal_by(Connections& connections, const Endpoint& listen = {}, AuthenticatedPeer peer = {},
                int type = SOCK_STREAM) {
  const auto ends = socket_pair(type);
  const auto accepted = connections.accept({.socket = ends[1], .peer = peer}, listen);
  REQUIRE_FALSE(accepted);
  CHECK(is_hung_up(ends[0]));
  return accepted.error().code;
}

// Two members and a client, at indexes 0 to 2. The test holds their ports, so no runtime could.
struct PortHosts {
  PortHosts() {
    for (std::uint64_t id = 1; id <= 2; ++id) {
      ports.push_back(net::open_listener(net_test::any_port).value());
      members.push_back({NodeId(id), net::local_endpoint(ports.back().get())});
    }
    for (std::size_t from = 0; from < 3; ++from) {
      const auto dial = [this, from](const DialRequest& request) { return connect(from, request); };
      connections.push_back(Connections::create({.dial = dial}).value());
    }
  }

  Result<HostConnection> connect(std::size_t from, const DialRequest& request) {
    const std::size_t to = request.endpoint == members[0].endpoint ? 0 : 1;
    const auto ends = socket_pair();
    // After a refusal, the dialer finds the connection closed.
    static_cast<void>(connections[to]->accept({.socket = ends[0], .peer = identities[from]}));
    return HostConnection{.socket = ends[1], .peer = identities[to]};
  }

  void start(bool uses_tls) {
    for (int i = 0; i < 3; ++i) {
      RuntimeOptions options{.security = Insecure{}, .log_sink = &lines};
      if (uses_tls) options = net_test::with_tls(i < 2 ? ca.member(i + 1) : ca.client(), &lines);
      options.connections = connections[runtimes.size()];
      runtimes.push_back(Runtime::threads(options));
    }
  }

  LogOptions options_of(std::size_t i) const {
    return {.directory = folder / std::to_string(i),
            .cluster = ClusterUid(7),
            .self = members[i].id,
            .members = members,
            .serve_clients = true};
  }
  LogOptions alone(std::size_t i) const {
    LogOptions options = options_of(i);
    options.members = {members[i]};
    return options;
  }
  LogClient client(Runtime& on, std::size_t to = 0, std::optional<LogId> log = {}) const {
    return LogClient::open(
               on, {.cluster = ClusterUid(7), .members = {members[to].endpoint}, .log = log})
        .value();
  }
  bool says(const std::string& words) const {
    return eventually([&] { return lines.text().find(words) != std::string::npos; });
  }

  replog::test::TemporaryFolder folder;
  net_test::Authority ca;
  net_test::KeptLines lines;
  std::vector<net::Descriptor> ports;
  std::vector<Peer> members;
  std::array<AuthenticatedPeer, 3> identities{NodeId(1), NodeId(2), AuthenticatedClient{}};
  std::vector<std::shared_ptr<Connections>> connections;
  std::vector<Runtime> runtimes;
};

}  // namespace

TEST_CASE("members and clients work over the connections of their hosts", "[replog][port]") {
  const bool uses_tls = GENERATE(false, true);
  const bool is_shard = GENERATE(false, true);
  PortHosts hosts;
  hosts.start(uses_tls);
  std::vector<Log> logs;
  for (std::size_t i = 0; i < 2; ++i) {
    LogOptions options = hosts.options_of(i);
    if (is_shard) {
      auto host = LogHost::open(hosts.runtimes[i], {options.directory, options.cluster,
                                                    options.self, hosts.members[i].endpoint})
                      .value();
      options.directory.clear();
      logs.push_back(host.open_log(LogId(5), options).value());
    } else {
      logs.push_back(Log::open(hosts.runtimes[i], options).value());
    }
  }
  auto client =
      hosts.client(hosts.runtimes[2], 0, is_shard ? std::optional(LogId(5)) : std::nullopt);
  for (Log& log : logs) REQUIRE(log.catch_up(patiently).get());

  const Position at = client.append(Bytes(std::string(700'000, 'x')), patiently).get().value();

  for (Log& log : logs) CHECK(log.catch_up(patiently).get().value().end > at);
  for (const Metric& metric : hosts.runtimes[0].metrics()) {
    if (metric.name == "cluster_net_tls_handshakes_total") CHECK((metric.value > 0) == uses_tls);
  }
}

TEST_CASE("the log enforces the identity that the host has authenticated", "[replog][port]") {
  const bool uses_tls = GENERATE(false, true);
  const bool is_client = GENERATE(false, true);
  PortHosts hosts;
  hosts.identities[1] = is_client ? AuthenticatedPeer(AuthenticatedClient{}) : NodeId(3);
  hosts.connections[0] = Connections::create({.dial = never_dial}).value();
  hosts.start(uses_tls);

  auto first = Log::open(hosts.runtimes[0], hosts.options_of(0)).value();
  auto second = Log::open(hosts.runtimes[1], hosts.options_of(1)).value();

  if (is_client) {
    CHECK(hosts.says("the host authenticated a client, but it is no LogClient"));
  } else {
    CHECK(hosts.says(uses_tls ? "lacks that member's certificate" : "refused an impostor"));
  }
}

TEST_CASE("a dial that reaches another member than expected is refused", "[replog][port]") {
  PortHosts hosts;
  hosts.identities[1] = NodeId(3);
  hosts.start(false);

  auto log = Log::open(hosts.runtimes[0], hosts.options_of(0)).value();

  CHECK(hosts.says("the host authenticated member 3, but member 2 was dialed"));
}

TEST_CASE("bytes that the host has already read are not lost", "[replog][port]") {
  const bool uses_tls = GENERATE(false, true);
  std::string received(GENERATE(3u, 65536u), '\0');
  const auto ends = socket_pair();
  PortHosts hosts;
  const auto unused = std::make_shared<std::atomic<int>>(ends[1]);
  const auto dial = [unused](const DialRequest&) { return HostConnection{unused->exchange(-1)}; };
  hosts.connections[2] = Connections::create({.dial = dial}).value();
  hosts.start(uses_tls);
  auto log = Log::open(hosts.runtimes[0], hosts.alone(0)).value();
  auto client = hosts.client(hosts.runtimes[2]);

  received.resize(static_cast<std::size_t>(::recv(ends[0], received.data(), received.size(), 0)));
  REQUIRE(hosts.connections[0]->accept({.socket = ends[0], .received = received}));

  CHECK(client.append(Bytes(std::string("x")), patiently).get());
}

TEST_CASE("a socket that no log can take is closed, and the host is told why", "[replog][port]") {
  PortHosts hosts;
  Connections& port = *hosts.connections[0];
  CHECK(refusal_by(port) == Errc::not_found);
  hosts.start(false);
  CHECK(refusal_by(port) == Errc::not_found);
  const auto taken = socket_pair();
  {
    auto first = Log::open(hosts.runtimes[0], hosts.alone(0)).value();
    CHECK(refusal_by(port, hosts.members[1].endpoint) == Errc::not_found);
    CHECK(refusal_by(port, {}, NodeId()) == Errc::invalid_argument);
    CHECK(refusal_by(port, {}, {}, SOCK_SEQPACKET) == Errc::invalid_argument);
    CHECK_THAT(port.accept({}).error().context, Contains("is not open"));
    CHECK_THAT(port.accept({::socket(AF_UNIX, SOCK_STREAM, 0)}).error().context,
               Contains("is not connected"));
    auto second = Log::open(hosts.runtimes[0], hosts.alone(1)).value();
    CHECK(refusal_by(port) == Errc::invalid_argument);
    CHECK(port.accept({taken[1]}, hosts.members[1].endpoint));
  }
  CHECK(is_hung_up(taken[0]));
  CHECK(refusal_by(port) == Errc::not_found);
  hosts.runtimes.clear();
  CHECK(refusal_by(port) == Errc::closed);
}

TEST_CASE("a forked child cannot hand over a connection", "[replog][port]") {
  const auto port = Connections::create({.dial = never_dial}).value();

  const pid_t child = ::fork();
  if (child == 0)
    ::_exit(port->accept({socket_pair()[0]}).error().code == Errc::unsupported ? 0 : 1);

  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
}

TEST_CASE("connections serve one runtime at a time, and an endpoint one log", "[replog][port]") {
  CHECK_FALSE(Connections::create({}));
  CHECK_FALSE(Connections::create({.dial = never_dial, .dial_timeout = {}}));
  PortHosts hosts;
  hosts.connections[1] = hosts.connections[0];
  hosts.start(false);
  CHECK_THAT(Log::open(hosts.runtimes[1], hosts.alone(1)).error().context,
             Contains("another runtime"));

  hosts.runtimes.clear();
  hosts.start(false);
  auto log = Log::open(hosts.runtimes[0], hosts.alone(0)).value();

  LogOptions same = hosts.alone(0);
  same.directory += "-again";
  CHECK(Log::open(hosts.runtimes[0], same).error().code == Errc::address_in_use);
}

TEST_CASE("dials that hang are limited, and delay neither others nor the end", "[replog][port]") {
  PortHosts hosts;
  std::promise<void> release;
  const auto late = socket_pair();
  const auto calls = std::make_shared<std::atomic<int>>(0);
  const auto dial = [&hosts, calls, late, released = release.get_future().share()](
                        const DialRequest& request) -> Result<HostConnection> {
    if (request.endpoint == hosts.members[0].endpoint) return hosts.connect(2, request);
    const std::stop_callback hangs_too(request.cancel, [released] { released.wait(); });
    const bool is_first = ++*calls == 1;
    released.wait();
    return HostConnection{is_first ? late[1] : -1};
  };
  hosts.connections[2] = Connections::create({dial, std::chrono::minutes(5)}).value();
  hosts.start(false);
  {
    auto log = Log::open(hosts.runtimes[0], hosts.alone(0)).value();
    std::vector<LogClient> stuck;
    for (int i = 0; i < 40; ++i) stuck.push_back(hosts.client(hosts.runtimes[2], 1));
    REQUIRE(eventually([&] { return *calls >= 32; }));

    CHECK(hosts.client(hosts.runtimes[2]).append(Bytes(std::string("x")), patiently).get());
  }
  hosts.runtimes.clear();

  release.set_value();
  CHECK(is_hung_up(late[0]));
  CHECK(*calls == 32);
}

TEST_CASE("a dial is cancelled after its timeout, and repeated", "[replog][port]") {
  PortHosts hosts;
  const auto late = socket_pair();
  const auto calls = std::make_shared<std::atomic<int>>(0);
  const auto dial = [&hosts, calls, late](const DialRequest& request) -> Result<HostConnection> {
    if (++*calls > 1) return hosts.connect(2, request);
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait(lock, request.cancel, [] { return false; });
    return HostConnection{late[1]};
  };
  hosts.connections[2] = Connections::create({dial, std::chrono::milliseconds(100)}).value();
  hosts.start(false);
  auto log = Log::open(hosts.runtimes[0], hosts.alone(0)).value();

  auto client = hosts.client(hosts.runtimes[2]);

  CHECK(client.append(Bytes(std::string("x")), patiently).get());
  CHECK(is_hung_up(late[0]));
  CHECK(hosts.says("the host's dial function did not return"));
}

}  // namespace cluster::host_port_test

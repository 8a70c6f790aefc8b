// Tests `propose` of members and clients with real sockets and disks.
#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <set>

#include "cluster/log_client.hpp"
#include "replog/client/member_link.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using namespace cluster::replog::test;

namespace {

// Answers a command with its number and the command.
struct TicketState final : ReplicatedState {
  Result<Bytes> apply(const Entry& entry) override {
    std::lock_guard lock(pause);
    if (is_broken) return Error{Errc::failed, "broken"};
    return Bytes(std::to_string(++count) + std::string(entry.data.view()));
  }
  Result<SnapshotJob> begin_snapshot() override { return Error{Errc::unsupported, "unused"}; }
  Result<void> restore(SnapshotReader&) override { return {}; }

  std::mutex pause;
  std::atomic<bool> is_broken = false;
  std::atomic<int> count = 0;
};

struct TicketCluster {
  LogClient client() {
    LogClientOptions options{.cluster = ClusterUid(7), .request_timeout = 60s};
    const LogOptions first = members.options(0);
    for (const Peer& peer : first.members) options.members.push_back(peer.endpoint);
    return LogClient::open(members.runtime, options).value();
  }

  std::array<TicketState, 3> states;
  Replicas members{3, [this](LogOptions& options) {
                     options.state = &states.at(options.self.value() - 1);
                     options.serve_clients = true;
                     options.entry_size_max = 10'000;
                     options.compress_min = 1000;
                   }};
};

}  // namespace

TEST_CASE("members and clients get the result of apply", "[replog][propose]") {
  TicketCluster tickets;
  LogClient client = tickets.client();
  const std::string largest(10'000, 'x');

  CHECK(get(tickets.members[0].propose(Bytes("a"))) == Bytes("1a"));
  CHECK(get(tickets.members[1].propose(Bytes())) == Bytes("2"));
  CHECK(tickets.states[1].count == 2);
  const Position appended = get(client.append(Bytes("plain")));
  CHECK(get(client.propose(Bytes(largest))) == Bytes("4" + largest));
  CHECK(get(tickets.members[2].propose(Bytes(largest))) == Bytes("5" + largest));

  CHECK(get(client.read(Position(1), get(client.catch_up()).end)) ==
        std::vector<Entry>{{appended, Bytes("plain")}});
}

TEST_CASE("each command of a batch gets its own result", "[replog][propose]") {
  TicketCluster tickets;
  get(tickets.members[0].propose(Bytes()));

  std::vector<Op<Bytes>> open;
  runtime::run_on_node(tickets.members.runtime.host(), [&] {
    for (std::size_t i = 0; i < 400; ++i) {
      open.push_back(tickets.members[0].propose(Bytes(std::string(i * 37 % 400, 'x'))));
    }
  });

  for (std::size_t i = 0; i < open.size(); ++i) {
    CHECK(get(std::move(open[i])).view() == std::to_string(i + 2) + std::string(i * 37 % 400, 'x'));
  }
}

TEST_CASE("a batch may mix plain, keyed and compressed commands at any proposer",
          "[replog][propose]") {
  TicketCluster tickets;
  LogClient client = tickets.client();
  const auto check = [&](auto& proposer, const std::string& name) {
    const int before = std::stoi(std::string(get(proposer.propose(Bytes())).view()));
    const auto command = [](int i) { return std::string(i % 29 == 0 ? 2000 : 3, 'x'); };
    std::vector<Op<Bytes>> open;
    runtime::run_on_node(tickets.members.runtime.host(), [&] {
      for (int i = 1; i <= 200; ++i) {
        open.push_back(i % 20 == 0
                           ? proposer.propose_once(name + std::to_string(i), Bytes(command(i)))
                           : proposer.propose(Bytes(command(i))));
      }
    });
    for (int i = 1; i <= 200; ++i) {
      const Bytes result = get(std::move(open[static_cast<std::size_t>(i) - 1]));
      CHECK(result.view() == std::to_string(before + i) + command(i));
    }
    CHECK(get(proposer.propose_once(name + "40", Bytes(command(40)))).view() ==
          std::to_string(before + 40) + command(40));
  };

  check(tickets.members[0], "leader");
  check(tickets.members[1], "follower");
  check(client, "client");
}

TEST_CASE("a command that is too large fails alone", "[replog][propose]") {
  TicketCluster tickets;
  LogClient client = tickets.client();
  const Bytes large(std::string(10'001, 'x'));

  auto before = client.propose(Bytes());
  auto refused = client.propose(large);
  get(client.propose(Bytes()));
  get(std::move(before));

  const Error error = error_of(std::move(refused));
  CHECK(error.code == Errc::too_large);
  CHECK(error.outcome == Outcome::not_applied);
  CHECK(error_of(tickets.members[0].propose(large)).code == Errc::too_large);
  CHECK(get(client.propose(Bytes())) == Bytes("3"));
}

TEST_CASE("proposals are applied once although their leader is lost", "[replog][propose]") {
  TicketCluster tickets;
  LogClient client = tickets.client();
  get(client.propose(Bytes()));
  get(tickets.members[1].propose(Bytes()));

  std::vector<Op<Bytes>> open;
  for (int i = 0; i < 200; ++i) {
    open.push_back(client.propose(Bytes()));
    open.push_back(tickets.members[1].propose(Bytes()));
  }
  tickets.members.stop(0);
  tickets.members.lead(2);

  std::set<std::string> results;
  for (auto& op : open) results.emplace(get(std::move(op)).view());
  CHECK(results.size() == 400);
  CHECK(get(client.propose(Bytes())) == Bytes("403"));
}

TEST_CASE("a client leaves a leader whose state does not answer", "[replog][propose]") {
  TicketCluster tickets;
  LogClient client = tickets.client();
  get(client.propose(Bytes()));

  std::unique_lock pause(tickets.states[0].pause, std::defer_lock);
  SECTION("it hangs") { pause.lock(); }
  SECTION("it hangs, and nobody else may lead") {
    for (const std::size_t other : {1U, 2U}) tickets.members[other].set_priority(0);
    pause.lock();
  }
  SECTION("it fails") { tickets.states[0].is_broken = true; }

  CHECK(get(client.propose(Bytes())) == Bytes("2"));
  CHECK(get(client.propose(Bytes())) == Bytes("3"));
}

TEST_CASE("a proposal ends at its timeout, when cancelled, and with its log", "[replog][propose]") {
  TicketCluster tickets;
  for (std::size_t i = 0; i < 3; ++i) tickets.members.stop(i);
  tickets.members.request_timeout = 50ms;
  tickets.members.start(0);
  std::stop_source stop;

  auto cancelled =
      tickets.members[0].propose(Bytes(), {.timeout = 60s, .cancel = stop.get_token()});
  auto closed = tickets.members[0].propose(Bytes(), {.timeout = 60s});
  const Error late = error_of(tickets.members[0].propose(Bytes()));

  CHECK(late.code == Errc::no_leader);
  CHECK(late.outcome == Outcome::not_applied);
  stop.request_stop();
  const auto cancelled_result = error_of(std::move(cancelled)).code;
  CHECK(cancelled_result == Errc::cancelled);
  tickets.members.stop(0);
  const auto closed_result = error_of(std::move(closed)).code;
  CHECK(closed_result == Errc::closed);
}

TEST_CASE("a client names the log of a host, which needs a state for proposals",
          "[replog][propose]") {
  Runtime threads = Runtime::threads({.security = Insecure{}});
  TemporaryFolder folder;
  const Peer self{NodeId(1), {"127.0.0.1", cluster::test::free_port()}};
  LogHostOptions place;
  place.directory = folder / "host";
  place.cluster = ClusterUid(7);
  place.self = self.id;
  place.listen = self.endpoint;
  LogHost host = LogHost::open(threads, place).value();
  TicketState state;
  LogOptions options{.members = {self}, .serve_clients = true};
  Log plain = host.open_log(LogId(1), options).value();
  options.state = &state;
  Log with_state = host.open_log(LogId(2), options).value();
  const auto client_of = [&](std::optional<LogId> log) {
    return LogClient::open(threads, {.cluster = ClusterUid(7),
                                     .members = {self.endpoint},
                                     .request_timeout = 60s,
                                     .log = log})
        .value();
  };
  const auto is_told = [&](std::optional<LogId> log, std::string_view why) {
    LogClient client = client_of(log);
    return comes_true([&] {
      return error_of(client.propose(Bytes(), {.timeout = 20ms})).context.find(why) !=
             std::string::npos;
    });
  };

  get(client_of(LogId(1)).append(Bytes("x")));
  CHECK(get(client_of(LogId(2)).propose(Bytes())) == Bytes("1"));
  CHECK(error_of(client_of(LogId(1)).propose(Bytes())).code == Errc::unsupported);
  CHECK(error_of(plain.propose(Bytes())).code == Errc::unsupported);
  CHECK(is_told(LogId(3), "log 3 is not open"));
  CHECK(is_told(std::nullopt, "set LogClientOptions::log"));
}

TEST_CASE("a client releases its results when idle, and its session when closed",
          "[replog][propose]") {
  TicketCluster tickets;
  const auto is_zero = [&](std::string_view name) {
    return std::ranges::any_of(tickets.members[0].metrics(), [&](const Metric& metric) {
      return metric.name == name && metric.value == 0;
    });
  };
  std::optional<LogClient> client = tickets.client();

  get(client->propose(Bytes(std::string(5000, 'x'))));
  CHECK(comes_true([&] { return is_zero("cluster_log_session_bytes"); }));
  client.reset();
  CHECK(comes_true([&] { return is_zero("cluster_log_sessions"); }));
}

TEST_CASE("a member refuses a client's proposal that no replica could read", "[replog][propose]") {
  struct Sender final : replog::MemberLinkUser {
    void on_welcome(const replog::ClientWelcome&) override {
      link->send({1, replog::ClientPropose{{entry}}});
    }
    void on_response(std::uint64_t, replog::ClientBody) override {}
    void on_lost(const Error& why) override {
      if (why.code == Errc::protocol) is_refused = true;
    }
    Bytes entry;
    std::unique_ptr<replog::MemberLink> link;
    std::atomic<bool> is_refused = false;
  };
  TicketCluster tickets;
  auto& host = tickets.members.runtime.host();
  const LogClientOptions options{.cluster = ClusterUid(7),
                                 .members = {tickets.members.options(0).members[0].endpoint}};
  ByteWriter packed;
  replog::write_session_entry({.verb = replog::SessionVerb::packed_command, .command = "x"},
                              packed);

  for (const ByteView entry : {ByteView("garbage"), packed.view()}) {
    replog::ClientKnowledge known{options};
    Sender sender;
    sender.entry = Bytes(entry);
    runtime::run_on_node(
        host, [&] { sender.link = std::make_unique<replog::MemberLink>(host, known, sender); });
    CHECK(comes_true([&] { return sender.is_refused.load(); }));
    runtime::run_on_node(host, [&] { sender.link.reset(); });
  }
  CHECK(get(tickets.members[0].propose(Bytes())) == Bytes("1"));
}

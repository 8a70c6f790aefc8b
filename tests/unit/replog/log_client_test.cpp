// Tests clients of a log over real sockets: with real members, and with one whose responses the
// test writes.
#include "cluster/log_client.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>

#include "replog/client/client_messages.hpp"
#include "runtime/open_calls.hpp"
#include "runtime/transport.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

void serve_clients(LogOptions& options) { options.serve_clients = true; }

LogClient open_client(Runtime& runtime, LogClientOptions options) {
  if (!options.cluster) options.cluster = ClusterUid(7);
  auto client = LogClient::open(runtime, std::move(options));
  if (!client) FAIL(client.error().message());
  return *std::move(client);
}

class ScriptedMember final : private runtime::SessionHandler {
 public:
  explicit ScriptedMember(Runtime& runtime) : host_(runtime.host()) {
    runtime::run_on_node(host_, [this] {
      listener_ = host_.transport().listen({"127.0.0.1", 0}).value();
      endpoint = host_.transport().endpoint(listener_);
      host_.transport().serve(listener_, runtime::Lane::log_client, this);
    });
  }
  ~ScriptedMember() override {
    runtime::run_on_node(host_, [this] { host_.transport().stop_listening(listener_); });
  }

  // Waits for the client's next message.
  ClientMessage next() {
    std::unique_lock lock(mutex_);
    REQUIRE(changed_.wait_for(lock, 60s, [this] { return !received_.empty(); }));
    ClientMessage message = std::move(received_.front());
    received_.pop_front();
    return message;
  }
  void send(std::uint64_t tag, ClientBody body) {
    runtime::run_on_node(host_, [&] {
      host_.transport().send(session_, encode(ClientMessage{tag, body}));
    });
  }
  void hang_up() {
    runtime::run_on_node(host_, [this] { host_.transport().close(session_); });
  }
  void welcome() {
    CHECK(next() == ClientMessage{0, ClientHello{ClusterUid(7)}});
    send(0, ClientWelcome{.leader = {}, .leads = true});
  }

  Endpoint endpoint;

 private:
  void on_open(runtime::SessionId session, const Endpoint&) override { session_ = session; }
  void on_close(runtime::SessionId, const Error&) override {}
  void on_message(runtime::SessionId, Bytes bytes) override {
    std::lock_guard lock(mutex_);
    received_.push_back(decode_client_message(bytes).value());
    changed_.notify_all();
  }

  runtime::Host& host_;
  runtime::ListenerId listener_;
  runtime::SessionId session_;  // Node thread.
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<ClientMessage> received_;  // Guarded.
};

struct Scripted {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  ScriptedMember member{runtime};
  LogClient client = open_client(runtime, {.members = {member.endpoint}});
};

}  // namespace

TEST_CASE("a client appends and reads what members hold", "[replog][client]") {
  Replicas members(3, serve_clients);
  LogClient client =
      open_client(members.runtime, {.members = {members.options(0).members[0].endpoint}});
  std::vector<Op<Position>> open;
  for (int i = 0; i < 100; ++i) open.push_back(client.append(Bytes(std::to_string(i))));
  Position last;
  for (auto& op : open) last = std::max(last, get(std::move(op)));

  LogRange range = get(client.catch_up());
  CHECK(range.end > last);
  CHECK(get(client.read(Position(1), range.end)).size() == 100);
  CHECK(error_of(client.read(range.end, range.end.plus(9))).code == Errc::invalid_argument);
}

TEST_CASE("a client follows the leader from whatever member it knows", "[replog][client]") {
  Replicas members(3, serve_clients);
  get(members[0].append(bytes("x")));
  const Endpoint nobody{"127.0.0.1", cluster::test::free_port()};
  LogClient client =
      open_client(members.runtime, {.members = {nobody, members.options(0).members[1].endpoint}});
  get(client.append(bytes("y")));
  CHECK(client.metrics().at(2).name == "cluster_log_client_moves_total");
  CHECK(client.metrics().at(2).value == 1);

  members.stop(0);
  auto again = client.append(bytes("z")).get();
  while (!again && again.error().outcome == Outcome::maybe) again = client.append(bytes("z")).get();
  CHECK(again.has_value());
}

TEST_CASE("a client of another cluster is refused with the reason", "[replog][client]") {
  Replicas members(1, serve_clients);
  LogClient client =
      open_client(members.runtime,
                  {.cluster = ClusterUid(8), .members = {members.options(0).members[0].endpoint}});
  Error refused = error_of(client.append(bytes("x"), {.timeout = 1s}));
  CHECK(refused.code == Errc::timed_out);
  CHECK(refused.outcome == Outcome::not_applied);
  CHECK_THAT(refused.context, Catch::Contains("another cluster"));
}

TEST_CASE("a member is told how long a client still waits", "[replog][client]") {
  Scripted one;
  auto short_call = one.client.append(bytes("x"), {.timeout = 30s});
  auto endless = one.client.append(bytes("y"), {.timeout = Duration::max()});
  one.member.welcome();

  ClientMessage first = one.member.next();
  CHECK(first.body == ClientBody(ClientAppend{bytes("x")}));
  CHECK(first.timeout_ms > 0);
  CHECK(first.timeout_ms <= 30'001);
  CHECK(one.member.next().timeout_ms == 0);
  one.member.send(first.tag, Position(4));
  CHECK(get(std::move(short_call)) == Position(4));
}

TEST_CASE("when the leader changes, open calls are answered before the client follows",
          "[replog][client]") {
  Scripted one;
  ScriptedMember next_leader(one.runtime);
  auto first = one.client.append(bytes("x"));
  one.member.welcome();
  const std::uint64_t tag = one.member.next().tag;
  one.member.send(0, ClientWelcome{.leader = next_leader.endpoint});
  one.member.send(tag, Position(4));
  CHECK(get(std::move(first)) == Position(4));

  auto second = one.client.append(bytes("y"));
  next_leader.welcome();
  CHECK(next_leader.next().body == ClientBody(ClientAppend{bytes("y")}));
}

TEST_CASE(
    "an append that was sent when its member was lost may have been carried out, and a read "
    "is sent again",
    "[replog][client]") {
  Scripted one;
  auto append = one.client.append(bytes("x"));
  auto catch_up = one.client.catch_up();
  one.member.welcome();
  one.member.next();
  one.member.next();
  one.member.hang_up();
  CHECK(error_of(std::move(append)).outcome == Outcome::maybe);

  one.member.welcome();
  ClientMessage again = one.member.next();
  CHECK(again.body == ClientBody(ClientCatchUp{}));
  one.member.send(again.tag, LogRange{Position(1), Position(5)});
  CHECK(get(std::move(catch_up)).end == Position(5));
}

TEST_CASE("a response that does not fit, or comes too late, does no harm", "[replog][client]") {
  Scripted one;
  std::stop_source stop;
  auto wrong = one.client.append(bytes("x"));
  auto cancelled = one.client.append(bytes("y"), {.cancel = stop.get_token()});
  one.member.welcome();
  one.member.send(one.member.next().tag, LogRange{Position(1), Position(5)});
  CHECK(error_of(std::move(wrong)).code == Errc::protocol);

  const std::uint64_t tag = one.member.next().tag;
  stop.request_stop();
  CHECK(error_of(std::move(cancelled)) == runtime::cancelled_error(Outcome::maybe));
  one.member.send(tag, Position(9));
  auto last = one.client.append(bytes("z"));
  one.member.send(one.member.next().tag, Position(10));
  CHECK(get(std::move(last)) == Position(10));
}

TEST_CASE("calls beyond the queue's size are refused at once", "[replog][client]") {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  LogClient client = open_client(
      runtime, {.members = {{"127.0.0.1", cluster::test::free_port()}}, .queue_bytes_max = 300});
  auto first = client.append(bytes("x"));
  auto second = client.append(bytes("x"));
  CHECK(error_of(client.append(bytes("x"))).code == Errc::overloaded);
  CHECK_FALSE(first.is_done());
  CHECK_FALSE(second.is_done());
}

TEST_CASE("every error of a member reaches its client", "[replog][client]") {
  for (std::uint16_t code = 1; code <= static_cast<std::uint16_t>(errc_last); ++code) {
    ClientMessage told{5, Error{static_cast<Errc>(code), "why", Outcome::maybe}};
    CHECK(decode_client_message(encode(told)).value() == told);
  }
}

TEST_CASE("a client leaves a member older than 1.1.0, and names it", "[replog][client]") {
  Scripted one;
  one.member.next();
  one.member.send(0, ClientWelcome{.leader = {}, .leads = true, .version = 0});
  CHECK(one.member.next() == ClientMessage{0, ClientHello{ClusterUid(7)}});

  const Error refused = error_of(one.client.append(bytes("x"), {.timeout = 10ms}));

  CHECK(refused.outcome == Outcome::not_applied);
  CHECK_THAT(refused.context,
             Catch::Contains(to_string(one.member.endpoint) + " runs a release older than 1.1.0"));
}

TEST_CASE("a client sends no proposals to a leader without a state", "[replog][client]") {
  Scripted one;
  one.member.welcome();
  auto proposed = one.client.propose(bytes("x"), {.timeout = 60s});
  one.member.welcome();

  const Error refused = error_of(std::move(proposed));
  CHECK(refused.code == Errc::unsupported);
  CHECK(refused.outcome == Outcome::not_applied);
}

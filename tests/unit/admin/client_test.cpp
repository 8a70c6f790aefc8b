// Tests the admin client against simulated masters over real sockets.
#include "api/admin/client.hpp"

#include <functional>
#include <map>

#include "api/wire/admin_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/runtime.hpp"
#include "runtime/transport.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// Answers each request with a function. If it returns none, there is no answer. Requests that only
// check whether the master is alive are not counted.
class FakeMaster : public runtime::SessionHandler {
 public:
  using Answer = std::function<std::optional<wire::AdminBody>(const wire::AdminBody&)>;

  FakeMaster(runtime::Host& host, Answer answer) : host_(host), answer_(std::move(answer)) {
    runtime::run_on_node(host_, [this] {
      listener_ = *host_.transport().listen({"127.0.0.1", 0});
      endpoint = host_.transport().endpoint(listener_);
      host_.transport().serve(listener_, runtime::Lane::admin, this);
    });
  }
  ~FakeMaster() override {
    runtime::run_on_node(host_, [this] { host_.transport().stop_listening(listener_); });
  }

  void on_open(runtime::SessionId, const Endpoint&) override {}
  void on_message(runtime::SessionId session, Bytes bytes) override {
    auto message = wire::decode_admin_message(bytes.view());
    if (!message) return host_.transport().close(session);
    if (!message->body.is<wire::GetStatus>()) {
      ++questions;
      last_ = {session, message->id};
    }
    auto body = answer_(message->body);
    if (!body) return;
    host_.transport().send(session, wire::encode(wire::AdminMessage{message->id, *body}));
  }
  // Answers the last request. Node thread only.
  void answer_late(wire::AdminBody body) {
    const auto& [session, id] = last_;
    host_.transport().send(session, wire::encode(wire::AdminMessage{id, std::move(body)}));
  }
  void on_close(runtime::SessionId, const Error&) override {}

  Endpoint endpoint;
  int questions = 0;  // Used on the node thread. The test reads it when no request is open.

 private:
  runtime::Host& host_;
  Answer answer_;
  runtime::ListenerId listener_;
  std::pair<runtime::SessionId, std::uint64_t> last_;
};

// Returns a port that was used just now, so nobody listens there.
Endpoint deserted(runtime::Host& host) {
  return FakeMaster(host, [](const auto&) { return std::nullopt; }).endpoint;
}

const wire::AdminBody question = wire::StopJobRequest{.job = JobId("j")};

struct World {
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  runtime::Host& host = runtime.host();

  Result<wire::Done> ask(std::vector<Endpoint> masters, Duration timeout = seconds(20)) {
    admin::Client client(host, std::move(masters));
    return admin::expect<wire::Done>(client.ask(question, timeout).get());
  }
};

// Member 1 leads. A master that has applied nothing knows no members.
FakeMaster::Answer as_member(std::uint64_t self, std::uint64_t applied) {
  wire::MasterStatus status{.self = NodeId(self), .leader = NodeId(1), .applied = applied};
  if (applied > 0) status.members.push_back({.id = NodeId(self), .endpoint = {"master", 1}});
  return [status](const wire::AdminBody& asked) -> wire::AdminBody {
    if (asked.is<wire::GetStatus>()) return status;
    return wire::Done{};
  };
}

std::uint64_t source_of_status(admin::Client& client) {
  const auto body = client.ask(wire::GetStatus{}, seconds(20)).get();
  return admin::expect<wire::MasterStatus>(body).value().self.value();
}

}  // namespace

TEST_CASE("the status comes from the leader once that has served", "[node][admin_client]") {
  World world;
  FakeMaster leader(world.host, as_member(1, 90));
  FakeMaster behind(world.host, as_member(2, 5));
  admin::Client client(world.host, {leader.endpoint, behind.endpoint});
  REQUIRE(client.ask(question, seconds(20)).get());

  for (int i = 0; i < 3; ++i) CHECK(source_of_status(client) == 1);
}

TEST_CASE("a master without the cluster's state tells the status only if no other one does",
          "[node][admin_client]") {
  World world;
  FakeMaster follower(world.host, as_member(2, 90));
  FakeMaster joining(world.host, as_member(3, 0));
  FakeMaster starting(world.host, as_member(4, 0));
  admin::Client client(world.host, {joining.endpoint, starting.endpoint, follower.endpoint});
  admin::Client left(world.host, {joining.endpoint, deserted(world.host)});

  for (int i = 0; i < 3; ++i) CHECK(source_of_status(client) == 2);
  CHECK(source_of_status(left) == 3);
}

TEST_CASE("a request to an agent fails if the master cannot relay", "[node][admin_client]") {
  World world;
  FakeMaster master(world.host, [](const auto&) { return wire::Done{}; });
  admin::Client client(world.host, {master.endpoint});

  const auto away =
      client.ask_agent({AgentId("b"), deserted(world.host)}, wire::GetUsage{}, seconds(20)).get();

  REQUIRE_FALSE(away);
  CHECK_THAT(away.error().context, Catch::Contains("cannot relay"));
}

TEST_CASE("a redirect leads to the leader, and the next question goes there at once",
          "[node][admin_client]") {
  World world;
  FakeMaster leader(world.host, [](const auto&) { return wire::Done{}; });
  FakeMaster follower(world.host,
                      [&](const auto&) { return wire::AdminRedirect{leader.endpoint}; });

  {
    admin::Client client(world.host, {follower.endpoint});
    CHECK(admin::expect<wire::Done>(client.ask(question, seconds(20)).get()));
    CHECK(admin::expect<wire::Done>(client.ask(question, seconds(20)).get()));
  }

  CHECK(leader.questions == 2);
  CHECK(follower.questions == 1);
}

TEST_CASE("masters that are gone, follow nobody or fail in passing are passed over",
          "[node][admin_client]") {
  World world;
  FakeMaster lost(world.host, [](const auto&) { return wire::AdminRedirect{}; });
  FakeMaster fenced(world.host, [](const auto&) {
    return wire::Failure{Error{Errc::fenced, "no longer leading"}};
  });
  FakeMaster leader(world.host, [](const auto&) { return wire::Done{}; });

  CHECK(world.ask({deserted(world.host), lost.endpoint, fenced.endpoint, leader.endpoint}));
}

TEST_CASE("a master that redirects to itself or to a dead one is not believed for ever",
          "[node][admin_client]") {
  World world;
  Endpoint dead = deserted(world.host);
  int asked = 0;
  FakeMaster confused(world.host, [&](const auto&) -> wire::AdminBody {
    if (++asked == 1) return wire::AdminRedirect{confused.endpoint};
    if (asked == 2) return wire::AdminRedirect{dead};
    return wire::Done{};
  });

  CHECK(world.ask({confused.endpoint}));
  CHECK(confused.questions == 3);
}

TEST_CASE("an error of the leader's is the answer, at once", "[node][admin_client]") {
  World world;
  FakeMaster leader(world.host, [](const auto&) {
    return wire::Failure{Error{Errc::not_found, "no such job"}};
  });

  auto answer = world.ask({leader.endpoint});

  REQUIRE_FALSE(answer);
  CHECK(answer.error() == Error{Errc::not_found, "no such job"});
  CHECK(leader.questions == 1);
}

TEST_CASE("without a leader the deadline ends it, with what was tried", "[node][admin_client]") {
  World world;
  Endpoint dead = deserted(world.host);

  auto answer = world.ask({dead}, milliseconds(300));

  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Errc::no_leader);
  CHECK(answer.error().context.find(to_string(dead)) != std::string::npos);
}

TEST_CASE("a silent leader is given up for another master", "[node][admin_client]") {
  World world;
  FakeMaster silent(world.host, [](const auto&) { return std::nullopt; });
  FakeMaster leader(world.host, [](const auto&) { return wire::Done{}; });

  CHECK(world.ask({silent.endpoint, leader.endpoint}));
  CHECK(silent.questions == 1);
}

TEST_CASE("a master that stands still is given up for another one in about a second",
          "[node][admin_client]") {
  World world;
  FakeMaster still(world.host, [](const auto&) { return std::nullopt; });
  FakeMaster other(world.host, [](const auto&) { return wire::KeysAnswer{}; });
  admin::Client client(world.host, {still.endpoint, other.endpoint});
  const Time begin = world.host.now();

  CHECK(client.ask(wire::AskKeys{}, seconds(60)).get());

  CHECK(world.host.now() - begin < seconds(3));
  CHECK(still.questions == 1);
}

TEST_CASE("a master that seemed to stand still may answer all the same", "[node][admin_client]") {
  World world;
  FakeMaster still(world.host, [](const auto&) { return std::nullopt; });
  FakeMaster other(world.host, [&](const auto& asked) -> std::optional<wire::AdminBody> {
    if (!asked.template is<wire::GetStatus>()) still.answer_late(wire::KeysAnswer{});
    return std::nullopt;
  });
  admin::Client client(world.host, {still.endpoint, other.endpoint});

  CHECK(client.ask(wire::AskKeys{}, seconds(60)).get());

  CHECK(still.questions == 1);
  CHECK(other.questions == 1);
}

TEST_CASE("a slow answer is waited for while its master lives", "[node][admin_client]") {
  World world;
  int signs = 0;
  FakeMaster slow(world.host, [&](const auto& asked) -> std::optional<wire::AdminBody> {
    if (!asked.template is<wire::GetStatus>()) return std::nullopt;
    if (++signs == 4) slow.answer_late(wire::KeysAnswer{});
    return wire::MasterStatus{};
  });
  FakeMaster other(world.host, [](const auto&) { return wire::KeysAnswer{}; });
  admin::Client client(world.host, {slow.endpoint, other.endpoint});

  CHECK(client.ask(wire::AskKeys{}, seconds(60)).get());

  CHECK(slow.questions == 1);
  CHECK(other.questions == 0);
}

TEST_CASE("agents that follow discovery back off while there is no leader",
          "[node][admin_client]") {
  World world;
  FakeMaster electing(world.host, [](const auto&) { return wire::AdminRedirect{}; });
  admin::Client client(world.host, {electing.endpoint});

  CHECK_FALSE(client.ask(wire::GetInstances{.wait = seconds(30), .agent = "a"}, seconds(2)).get());

  runtime::run_on_node(world.host, [&] { CHECK(electing.questions <= 9); });  // Others send 20.
}

TEST_CASE("agents do not repeat a probe that a busy leader holds", "[node][admin_client]") {
  World world;
  const Time held_until = world.host.now() + milliseconds(3300);  // Others are repeated after 3 s.
  FakeMaster busy(world.host, [&](const auto& asked) -> std::optional<wire::AdminBody> {
    if (!asked.template is<wire::GetStatus>()) return std::nullopt;
    if (world.host.now() >= held_until) busy.answer_late(wire::Done{});
    return wire::Done{};
  });
  FakeMaster other(world.host, [](const auto&) { return wire::Done{}; });
  admin::Client client(world.host, {busy.endpoint, other.endpoint});

  CHECK(client.ask(wire::GetInstances{.agent = "a"}, seconds(60)).get());

  CHECK(busy.questions == 1);
  CHECK(other.questions == 0);
}

TEST_CASE("a slow read is not repeated while its master answers pings", "[node][admin_client]") {
  World world;
  const Time held_until = world.host.now() + milliseconds(3600);
  FakeMaster busy(world.host, [&](const auto& asked) -> std::optional<wire::AdminBody> {
    if (!asked.template is<wire::GetStatus>()) return std::nullopt;
    if (world.host.now() >= held_until) busy.answer_late(wire::Done{});
    return wire::Done{};
  });
  admin::Client client(world.host, {busy.endpoint, deserted(world.host)});

  CHECK(client.ask(wire::GetJobs{}, seconds(60)).get());

  CHECK(busy.questions == 1);
}

TEST_CASE("a request that returns to a paused leader is not sent again", "[node][admin_client]") {
  World world;
  FakeMaster paused(world.host, [](const auto&) { return std::nullopt; });
  FakeMaster follower(world.host, [&](const auto&) {
    if (follower.questions == 2) paused.answer_late(wire::Done{});
    return wire::AdminRedirect{paused.endpoint};
  });
  admin::Client client(world.host, {paused.endpoint, follower.endpoint});

  CHECK(client.ask(question, seconds(60)).get());

  CHECK(paused.questions == 1);
}

TEST_CASE("discovery stays at a home that is overloaded or awaits an election",
          "[node][admin_client]") {
  World world;
  FakeMaster other(world.host, [](const auto&) { return wire::Done{}; });
  FakeMaster home(world.host, [&](const auto&) -> wire::AdminBody {
    if (home.questions == 1) return wire::AdminRedirect{};
    if (home.questions == 2) return wire::Failure{Error{Errc::overloaded, "busy"}};
    return wire::Done{};
  });
  admin::Client client(world.host, {other.endpoint});
  client.set_home(home.endpoint);

  CHECK(client.ask(wire::GetInstances{.agent = "a"}, seconds(60)).get());

  CHECK(other.questions == 0);
}

TEST_CASE("only a change that a master has received may have been applied",
          "[node][admin_client]") {
  World world;
  FakeMaster silent(world.host, [](const auto&) { return std::nullopt; });
  const auto outcome_of = [&](const Endpoint& master, wire::AdminBody request) {
    admin::Client client(world.host, {master});
    auto answer = client.ask(std::move(request), milliseconds(300)).get();
    REQUIRE_FALSE(answer);
    CHECK(answer.error().context.find("may have been") == std::string::npos);
    return answer.error().outcome;
  };
  CHECK(outcome_of(silent.endpoint, question) == Outcome::maybe);
  CHECK(outcome_of(silent.endpoint, wire::GetJobs{}) == Outcome::not_applied);
  CHECK(outcome_of(deserted(world.host), question) == Outcome::not_applied);
}

TEST_CASE("no request that only reads may have been applied", "[node][admin_client]") {
  World world;
  FakeMaster silent(world.host, [](const auto&) { return std::nullopt; });
  admin::Client client(world.host, {silent.endpoint});
  std::map<std::string_view, Op<wire::AdminBody>> answers;
  for (std::size_t i = 0; i < wire::AdminBodies::size; ++i) {
    const std::string_view name = wire::AdminBodies::names[i];
    if (!name.starts_with("get") && !name.starts_with("read") && !name.starts_with("list"))
      continue;
    wire::AdminBody request;
    request.reset(i);
    answers.emplace(name, client.ask(std::move(request), milliseconds(300)));
  }
  REQUIRE(answers.contains("getBookings"));
  for (auto& [name, pending] : answers) {
    CAPTURE(name);
    const auto answer = pending.get();
    REQUIRE_FALSE(answer);
    CHECK(answer.error().outcome == Outcome::not_applied);
  }
}

TEST_CASE("one process asked for by itself is asked once", "[node][admin_client]") {
  World world;
  FakeMaster follower(world.host, [](const auto&) { return wire::AdminRedirect{}; });
  admin::Client client(world.host, {});

  auto gone = client.ask_at(deserted(world.host), question, seconds(20)).get();
  REQUIRE_FALSE(gone);
  CHECK(gone.error().code == Errc::unreachable);

  auto nobody = client.ask(question, seconds(20)).get();
  REQUIRE_FALSE(nobody);
  CHECK(nobody.error().code == Errc::invalid_argument);
}

TEST_CASE("an answer of another kind is no answer", "[node][admin_client]") {
  World world;
  FakeMaster leader(world.host, [](const auto&) { return wire::JobRows{}; });

  auto answer = world.ask({leader.endpoint});

  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Errc::protocol);
}

TEST_CASE("destroying the client ends what is open", "[node][admin_client]") {
  World world;
  FakeMaster silent(world.host, [](const auto&) { return std::nullopt; });
  std::optional<Op<wire::AdminBody>> open;
  {
    admin::Client client(world.host, {silent.endpoint});
    open = client.ask(question, seconds(60));
  }

  auto answer = open->get();

  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Errc::closed);
}

TEST_CASE("polls go to the home, and to the leader only while the home refuses",
          "[node][admin_client]") {
  World world;
  FakeMaster leader(world.host, [](const auto&) { return wire::Done{}; });
  int asked = 0;
  FakeMaster home(world.host, [&](const wire::AdminBody& body) -> wire::AdminBody {
    if (!body.is<wire::GetStatus>() && ++asked == 2)
      return wire::Failure{Error{Errc::no_leader, "stale"}};
    return wire::InstanceRows{};
  });
  admin::Client client(world.host, {leader.endpoint});
  const auto is_from_home = [&](const wire::AdminBody& request) {
    return client.ask(request, seconds(20)).get().value().is<wire::InstanceRows>();
  };
  client.set_home(home.endpoint);

  CHECK(is_from_home(wire::GetInstances{}));
  CHECK_FALSE(is_from_home(question));
  CHECK_FALSE(is_from_home(wire::GetInstances{}));
  CHECK(is_from_home(wire::GetInstances{}));
  client.set_home(deserted(world.host));
  CHECK_FALSE(is_from_home(wire::GetInstances{}));
  client.set_home(home.endpoint);
  CHECK(is_from_home(wire::GetStatus{}));
}

TEST_CASE("an open poll moves to a new home, which also stands in for an unreachable leader",
          "[node][admin_client]") {
  World world;
  FakeMaster paused(world.host, [](const auto&) { return std::nullopt; });
  FakeMaster home(world.host, [](const auto&) { return wire::Done{}; });
  admin::Client client(world.host, {deserted(world.host)});
  client.set_home(paused.endpoint);
  auto poll = client.ask(wire::GetInstances{.wait = seconds(30)}, seconds(20));

  client.set_home(home.endpoint);

  CHECK(std::move(poll).get());
  CHECK(client.ask(wire::LocateImages{}, seconds(20)).get());
}

#include "registry/client/client_core.hpp"

#include <string>

#include "registry/client/remote_keys.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace std::chrono_literals;
using registry::ClientCore;
using registry::KeyAnswer;
using registry::KeyCommand;

namespace {

// A client whose requests are answered by hand.
struct Client {
  using Effects = ClientCore::Effects;

  struct Recorder final : registry::Waiter {
    explicit Recorder(std::vector<Result<KeyAnswer>>& into) : results(into) {}
    void answer(Result<KeyAnswer> result) override { results.push_back(std::move(result)); }
    std::vector<Result<KeyAnswer>>& results;
  };

  ClientCore core{{.session_ttl = 30s, .queue_bytes_max = 1'000'000}};
  std::vector<Result<KeyAnswer>> results;
  std::uint64_t number = 0;
  Time now{1s};

  Effects told(Effects effects) {
    for (auto& [waiter, answer] : effects.answers) waiter->answer(std::move(answer));
    return effects;
  }
  Effects submit(registry::KeyCommandBody body) {
    Effects effects;
    core.submit(now, ++number, KeyCommand{.body = std::move(body)}, now + 5s,
                std::make_unique<Recorder>(results), nullptr, effects);
    return told(std::move(effects));
  }
  Effects answer(std::uint64_t of, Result<KeyAnswer> result) {
    Effects effects;
    core.on_answer(now, of, std::move(result), effects);
    return told(std::move(effects));
  }
  Effects open_session(const Result<KeyAnswer>& result = KeyAnswer{}) {
    Effects effects;
    core.on_session(now, LeaseId(7), now, result, effects);
    return told(std::move(effects));
  }
  Effects at(Time later) {
    now = later;
    Effects effects;
    core.on_time(now, effects);
    return told(std::move(effects));
  }
};

PutKey put_of(std::string key) { return {.key = std::move(key), .value = Bytes(ByteView("v"))}; }
Transaction read_key() {
  return {.when = {}, .then = {ReadKeys{KeyRange::key("a"), {}}}, .otherwise = {}};
}
std::size_t count(const ClientCore::Effects& effects) { return effects.sends.size(); }

}  // namespace

TEST_CASE("the first change of a client opens a session, and waits for it", "[registry][client]") {
  Client client;
  CHECK(count(client.submit(read_key())) == 1);
  const auto first = client.submit(put_of("a"));
  CHECK(first.opens_session);
  CHECK(count(first) == 0);
  const auto second = client.submit(put_of("b"));
  CHECK_FALSE(second.opens_session);
  CHECK(count(second) == 0);

  const auto opened = client.open_session();
  REQUIRE(count(opened) == 2);
  CHECK(opened.sends[0].number == 2);
  CHECK(opened.sends[1].number == 3);
  CHECK(client.results.empty());
}

TEST_CASE("a session has at most as many open commands as the state keeps responses for",
          "[registry][client]") {
  Client client;
  client.submit(put_of("a"));
  client.open_session();
  const std::size_t most = KeyLimits().session_answers_max;
  for (std::size_t sent = 1; sent < most; ++sent) REQUIRE(count(client.submit(put_of("a"))) == 1);
  CHECK(count(client.submit(put_of("late"))) == 0);
  // The oldest open command decides, because the state forgets responses in their order.
  CHECK(count(client.answer(2, KeyAnswer{})) == 0);
  const auto freed = client.answer(1, KeyAnswer{});
  REQUIRE(count(freed) == 1);
  CHECK(freed.sends[0].number == client.number);
}

TEST_CASE("changes wait while a watch finds out where it begins, and reads do not",
          "[registry][client]") {
  Client client;
  client.submit(put_of("a"));
  client.open_session();
  client.core.begin_mark();
  CHECK(count(client.submit(put_of("b"))) == 0);
  CHECK(count(client.submit(read_key())) == 1);
  ClientCore::Effects effects;
  client.core.end_mark(client.now, effects);
  REQUIRE(count(effects) == 1);
  CHECK(effects.sends[0].number == 2);
}

TEST_CASE("a failed command says whether it may have been applied", "[registry][client]") {
  Client client;
  const Error lost{Errc::timed_out, "no answer", Outcome::maybe};
  client.submit(read_key());
  client.answer(1, lost);
  client.submit(put_of("a"));
  client.open_session();
  client.answer(2, lost);
  client.submit(put_of("b"));
  ClientCore::Effects effects;
  client.core.cancel(client.now, 3, effects);
  client.told(std::move(effects));
  REQUIRE(client.results.size() == 3);
  CHECK(client.results[0].error().outcome == Outcome::not_applied);
  CHECK(client.results[1].error().outcome == Outcome::maybe);
  CHECK(client.results[2].error().code == Errc::cancelled);
  CHECK(client.results[2].error().outcome == Outcome::maybe);
}

TEST_CASE("commands end when no session can be opened in time", "[registry][client]") {
  Client client;
  client.submit(put_of("a"));
  CHECK(client.core.deadline(client.now) < client.now + 5s);
  client.at(client.now + 4s);
  CHECK(client.results.empty());
  client.at(client.now + 1s);
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].error().code == Errc::timed_out);

  client.submit(put_of("b"));
  client.open_session(Error{Errc::timed_out, "no member answers", Outcome::maybe});
  REQUIRE(client.results.size() == 2);
  CHECK(client.results[1].error().outcome == Outcome::not_applied);
  CHECK(client.submit(put_of("c")).opens_session);
}

TEST_CASE("the revocation of a lease that is gone succeeds, because it may be the second attempt",
          "[registry][client]") {
  Client client;
  client.submit(registry::RevokeLease{LeaseId(3)});
  CHECK(client.core.revocations() == 1);
  client.answer(1, Error{Errc::not_found, "no such lease"});
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].has_value());
  CHECK(client.core.revocations() == 0);
}

TEST_CASE("a client refuses commands beyond its memory", "[registry][client]") {
  Client client;
  client.submit(PutKey{.key = "large", .value = Bytes(std::string(998'900, 'x'))});
  client.submit(put_of("a"));
  client.submit(put_of("b"));
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].error().code == Errc::overloaded);
}

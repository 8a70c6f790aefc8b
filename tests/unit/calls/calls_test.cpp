// Calls between three simulated copies, one situation at a time.
#include <array>
#include <map>
#include <stdexcept>
#include <stop_token>
#include <vector>

#include "tests/catch.hpp"
#include "tests/unit/calls/copy.hpp"

namespace cluster::test {
namespace {

Bytes patterned(std::size_t size) {
  std::string text(size, '\0');
  for (std::size_t i = 0; i < size; ++i) text[i] = static_cast<char>(i % 251);
  return Bytes(std::move(text));
}

// Each copy serves "echo", "who", and "hold", whose calls stay open until the test answers them.
struct ThreeCopies {
  struct Held {
    IncomingCall call;
    Promise<Bytes> response;
  };

  ThreeCopies() {
    sim.start_all([this](testing::Node& machine) {
      const auto stop = [this](const Piece& piece, StopReason) {
        stops[piece.number()] += 1;
        piece.stopped();
      };
      auto made = Copy::open(machine, {.count = 6, .members_min = 3, .moves_max = 6},
                             {.start = [](const Piece& piece) { piece.ready(); }, .stop = stop});
      serve(*made->work, name_of_copy(machine.index()));
      return made;
    });
    REQUIRE(sim.run_until([&] { return copy(0).shards->status().ready == 6; }));
    sim.run_for(1s);
  }

  void serve(Work& at, const std::string& name) {
    REQUIRE(at.serve("echo", [](IncomingCall call) -> Op<Bytes> { co_return call.body(); }));
    REQUIRE(at.serve("who", [name](IncomingCall call) -> Op<Bytes> {
      co_return Bytes(call.caller() + " to " + name + " for " + call.key());
    }));
    REQUIRE(at.serve("hold", [this](IncomingCall call) {
      return held.emplace_back(std::move(call), Promise<Bytes>()).response.op();
    }));
  }

  Copy& copy(std::size_t index) { return *sim.running<Copy>(index); }
  Work& work(std::size_t index = 0) { return *copy(index).work; }
  void await_held(std::size_t count) {
    REQUIRE(sim.run_until([&] { return held.size() == count; }));
  }

  // Returns a copy other than the first that does not lead the log.
  std::size_t follower() { return copy(1).node.status().leadership.is_self ? 2 : 1; }
  std::string key_of(std::size_t index) {
    for (int i = 0;; ++i) {
      const std::string key = "key-" + std::to_string(i);
      if (copy(0).shards->owner(key).member == name_of_copy(index)) return key;
    }
  }

  auto result_of(auto&& op) {
    REQUIRE(sim.run_until([&] { return op.is_done(); }));
    return op.get();
  }
  auto value_of(auto&& op) {
    auto result = result_of(op);
    INFO((result ? "" : result.error().message()));
    REQUIRE(result);
    return std::move(result).value();
  }
  std::string text_of(auto&& op) { return std::string(value_of(op).view()); }

  Error check_error(auto&& op, Errc code, Outcome outcome) {
    const auto result = result_of(op);
    REQUIRE_FALSE(result);
    INFO(result.error().message());
    CHECK(result.error().code == code);
    CHECK(result.error().outcome == outcome);
    return result.error();
  }

  std::map<std::uint32_t, int> stops;
  testing::Cluster sim{{.seed = 1}};
  std::vector<Held> held;
};

// Returns all that can be read, or the error that ends it.
template <class Call>
Op<Bytes> read_all(Call& call) {
  std::string all;
  while (true) {
    const auto part = co_await call.read();
    if (!part) co_return part.error();
    if (!*part) co_return Bytes(std::move(all));
    all += (*part)->view();
  }
}

}  // namespace

using Catch::Contains;

TEST_CASE_METHOD(ThreeCopies, "a call reaches a copy by its name or by a key", "[calls]") {
  const std::size_t to = GENERATE(0U, 1U, 2U);
  const std::string name = name_of_copy(to), key = key_of(to);

  CHECK(text_of(work().call(name, "who")) == "copy-0 to " + name + " for ");
  CHECK(text_of(copy(0).shards->call(key, "who")) == "copy-0 to " + name + " for " + key);
}

TEST_CASE_METHOD(ThreeCopies, "bodies of any size arrive unchanged", "[calls]") {
  const std::string to = GENERATE("copy-0", "copy-1");
  std::vector<std::pair<Bytes, Op<Bytes>>> calls;
  for (const std::size_t size : {9'000'000, 0, 1, 131'071, 131'072, 131'073, 262'144, 5'000'000}) {
    const Bytes body = patterned(size);
    calls.emplace_back(body, work().call(to, "echo", body));
  }

  for (auto& [body, op] : calls) CHECK((value_of(op) == body));
}

TEST_CASE_METHOD(ThreeCopies, "a small call overtakes a large body", "[calls]") {
  const auto large = work().call("copy-1", "hold", patterned(40'000'000));

  CHECK(text_of(work().call("copy-1", "echo", Bytes("small"))) == "small");
  CHECK(held.empty());
}

TEST_CASE_METHOD(ThreeCopies, "a handler's error arrives whole, as one of a call that has run",
                 "[calls]") {
  auto op = work().call("copy-1", "hold");
  await_held(1);
  const TypedReason reason{"sold_out", {{"seat", "7"}}};

  held[0].response.complete(Error{.code = Errc::conflict, .context = "taken", .reason = reason});

  const Error error = check_error(op, Errc::conflict, Outcome::maybe);
  CHECK(error.context == "taken");
  CHECK(error.reason == reason);
}

TEST_CASE_METHOD(ThreeCopies, "a handler that throws at once fails only its call", "[calls]") {
  REQUIRE(work(1).serve(
      "throw", [](const IncomingCall&) -> Op<Bytes> { throw std::runtime_error("boom"); }));

  CHECK(check_error(work().call("copy-1", "throw"), Errc::failed, Outcome::maybe).context ==
        "boom");
}

TEST_CASE_METHOD(ThreeCopies, "a call that cannot start says why, and that it has not run",
                 "[calls]") {
  const auto why = [&](Op<Bytes> op, Errc code) {
    return check_error(op, code, Outcome::not_applied).context;
  };
  std::stop_source stopped;
  stopped.request_stop();

  CHECK_THAT(why(work().call("copy-1", "typo"), Errc::not_found), Contains("serves no \"typo\""));
  CHECK_THAT(why(work().call("nobody", "hold"), Errc::timed_out), Contains("no copy is named"));
  CHECK_THAT(why(work().kind("other").call("key", "hold"), Errc::timed_out), Contains("\"other\""));
  why(work().call("copy-1", ""), Errc::invalid_argument);
  why(work().call("copy-1", "hold", {}, {.cancel = stopped.get_token()}), Errc::cancelled);
  why(copy(0).shards->call(std::string(70'000, 'k'), "hold"), Errc::too_large);
  CHECK(held.empty());
}

TEST_CASE_METHOD(ThreeCopies, "a Work without a node neither makes nor takes calls", "[calls]") {
  Work plain = Work::open(copy(1).node.registry(), {.member = "plain"}).value();

  check_error(plain.call("copy-0", "echo"), Errc::unsupported, Outcome::not_applied);
  check_error(work().call("plain", "echo"), Errc::unsupported, Outcome::not_applied);
}

TEST_CASE_METHOD(ThreeCopies, "the spaces of one node have their own handlers", "[calls]") {
  value_of(copy(0).node.registry().set_namespace("b", {}));
  Work here = copy(0).node.open_work({.space = "b", .member = "b-0"}).value();
  Work there = copy(1).node.open_work({.space = "b", .member = "copy-1"}).value();
  auto op = here.call("copy-1", "who");
  sim.run_for(500ms);

  serve(there, "b-1");

  CHECK(text_of(op) == "b-0 to b-1 for ");
  CHECK(text_of(work().call("copy-1", "who")) == "copy-0 to copy-1 for ");
}

TEST_CASE_METHOD(ThreeCopies, "a handler learns that nobody waits for it", "[calls]") {
  std::stop_source stop;
  auto op = work().call("copy-1", "hold", {}, {.timeout = 5s, .cancel = stop.get_token()});
  await_held(1);
  auto nested = work(1).call("copy-2", "hold", {}, held[0].call.nested());
  await_held(2);
  CHECK_FALSE(held[0].call.cancel().stop_requested());

  SECTION("the caller cancels") {
    stop.request_stop();
    check_error(op, Errc::cancelled, Outcome::maybe);
  }
  SECTION("the time is over") { check_error(op, Errc::timed_out, Outcome::maybe); }
  SECTION("the caller's Work is destroyed") {
    copy(0).work.reset();
    check_error(op, Errc::closed, Outcome::maybe);
    check_error(copy(0).shards->call("key", "echo"), Errc::closed, Outcome::not_applied);
  }
  SECTION("the caller's node is closed") {
    copy(0).node.close();
    check_error(op, Errc::closed, Outcome::maybe);
    check_error(work().call("copy-1", "echo"), Errc::closed, Outcome::not_applied);
  }
  SECTION("the caller crashes") { sim.crash(0); }

  sim.run_for(500ms);
  CHECK(held[0].call.cancel().stop_requested());
  CHECK(held[1].call.cancel().stop_requested());
}

TEST_CASE_METHOD(ThreeCopies, "a call whose copy is lost may have run, and is not repeated",
                 "[calls]") {
  const std::size_t to = follower();
  auto op = copy(0).shards->call(key_of(to), "hold");
  await_held(1);
  const Time began = sim.now();

  SECTION("it crashes") { sim.crash(to); }
  SECTION("it is paused") { sim.pause(to, 20s); }

  check_error(op, Errc::unreachable, Outcome::maybe);
  CHECK(sim.now() - began < 5s);
  sim.run_for(30s);
  CHECK(held.size() == 1);
}

TEST_CASE_METHOD(ThreeCopies, "calls wait for a new owner, and for a copy that restarts",
                 "[calls]") {
  const std::size_t to = follower();
  const std::string key = key_of(to);
  sim.crash(to);

  auto named = work().call(name_of_copy(to), "echo", Bytes("back"));
  CHECK_THAT(text_of(copy(0).shards->call(key, "who")), !Contains(name_of_copy(to)));
  sim.restart(to);

  CHECK(text_of(named) == "back");
}

TEST_CASE_METHOD(ThreeCopies, "the only piece of a kind fails over below its `members_min`",
                 "[calls]") {
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(work(i).provide("only", {.count = 1, .members_min = 3},
                            {.start = [](const Piece& piece) { piece.ready(); }}));
  }
  value_of(work().kind("only").call("key", "echo"));
  const std::string owner = work().kind("only").owner("key").member;
  const std::size_t dead = static_cast<std::size_t>(owner.back() - '0');

  sim.crash(dead);
  sim.run_for(100ms);

  CHECK_THAT(text_of(work((dead + 1) % 3).kind("only").call("key", "who")), !Contains(owner));
}

TEST_CASE_METHOD(ThreeCopies, "a piece moves after its calls, and new calls follow it", "[calls]") {
  const std::string key = key_of(1);
  const std::uint32_t piece = piece_of(key, 6);
  auto early = copy(0).shards->call(key, "hold");
  await_held(1);
  CHECK(held[0].call.piece() == piece);
  CHECK(held[0].call.token() == copy(0).shards->owner(key).token);
  stops.clear();
  auto left = work(1).leave();
  sim.run_for(2s);
  auto late = copy(0).shards->call(key, "who");
  sim.run_for(1s);
  CHECK(stops[piece] == 0);
  CHECK_FALSE(late.is_done());

  SECTION("the handler responds") {
    held[0].response.complete(Bytes("done"));
    CHECK(text_of(early) == "done");
  }
  SECTION("the handler takes too long") {
    check_error(early, Errc::fenced, Outcome::maybe);
    CHECK(held[0].call.cancel().stop_requested());
  }

  CHECK_THAT(text_of(late), !Contains("copy-1"));
  value_of(left);
  CHECK(stops[piece] == 1);
}

TEST_CASE_METHOD(ThreeCopies, "an owner that wakes after its lease does not answer", "[calls]") {
  const std::size_t to = follower();
  auto op = copy(0).shards->call(key_of(to), "hold");
  await_held(1);
  sim.node(to).after(1ms, [&] { held[0].response.complete(Bytes("stale")); });

  sim.pause(to, 1500ms);

  check_error(op, Errc::fenced, Outcome::maybe);
}

TEST_CASE_METHOD(ThreeCopies, "calls beyond a callee's room wait at the caller", "[calls]") {
  std::vector<Op<Bytes>> calls;
  for (int i = 0; i < 4096; ++i) calls.push_back(work().call("copy-1", "hold"));
  await_held(4096);

  const Error error = check_error(work().call("copy-1", "hold", {}, {.timeout = 1s}),
                                  Errc::timed_out, Outcome::not_applied);
  auto next = work().call("copy-1", "echo", Bytes("next"));
  held[0].response.complete(Bytes());

  CHECK_THAT(error.context, Contains("busy with 4096 calls"));
  CHECK(text_of(next) == "next");
  CHECK(held.size() == 4096);
}

TEST_CASE_METHOD(ThreeCopies, "a copy refuses calls beyond a gibibyte of bodies", "[calls]") {
  const Bytes body(std::string(8 << 20, 'b'));
  std::vector<Op<Bytes>> calls;
  for (int i = 0; i < 128; ++i) calls.push_back(work().call("nobody", "echo", body));

  check_error(work().call("copy-1", "echo", body), Errc::overloaded, Outcome::not_applied);
}

TEST_CASE_METHOD(ThreeCopies, "a call whose body was cut short has not run", "[calls]") {
  value_of(work().call("copy-1", "echo"));
  sim.network().delay(10ms, 10ms);

  check_error(work().call("copy-1", "hold", patterned(40'000'000), {.timeout = 50ms}),
              Errc::timed_out, Outcome::not_applied);

  CHECK(value_of(work().call("copy-1", "echo", patterned(300'000))).size() == 300'000);
  CHECK(held.empty());
}

TEST_CASE_METHOD(ThreeCopies, "a stream advances only as fast as it is read", "[calls]") {
  const Bytes data = patterned(10'000'000);
  OutgoingCall call = copy(0).shards->open_call(key_of(1), "hold", Bytes("head"));
  auto upload = call.write(data);
  call.finish();
  await_held(1);
  auto download = held[0].call.write(data);
  sim.run_for(2min);
  CHECK_FALSE(upload.is_done());
  CHECK_FALSE(download.is_done());

  CHECK((value_of(read_all(held[0].call)) == data));
  held[0].response.complete(held[0].call.body());
  CHECK((value_of(read_all(call)) == data));

  value_of(upload);
  value_of(download);
  CHECK(text_of(call.response()) == "head");
}

TEST_CASE_METHOD(ThreeCopies, "a stream that is cut short ends with an error", "[calls]") {
  std::optional<OutgoingCall> call = work().open_call("copy-1", "hold");
  value_of(call->write(Bytes("begin")));
  value_of(held.at(0).call.write(Bytes("begin")));

  SECTION("the caller drops the call") {
    call.reset();
    check_error(read_all(held[0].call), Errc::cancelled, Outcome::maybe);
  }
  SECTION("the handler fails") {
    held[0].response.complete(Error{Errc::storage, "no disk"});
    check_error(read_all(*call), Errc::storage, Outcome::maybe);
    check_error(call->write(Bytes("more")), Errc::storage, Outcome::maybe);
  }
  SECTION("the callee crashes") {
    sim.crash(1);
    check_error(read_all(*call), Errc::unreachable, Outcome::maybe);
  }
}

TEST_CASE_METHOD(ThreeCopies, "a stream that was refused loses nothing", "[calls]") {
  OutgoingCall call = work().open_call("copy-1", "later");
  auto written = call.write(Bytes("all of it"));
  auto response = call.response();
  sim.run_for(300ms);

  REQUIRE(work(1).serve("later",
                        [](IncomingCall in) -> Op<Bytes> { co_return co_await read_all(in); }));

  CHECK(text_of(response) == "all of it");
}

}  // namespace cluster::test

// Copies that have one secret, and their calls, through the C API.
#include <future>

#include "tests/bindings/calls.hpp"

using namespace cluster::test;
using Catch::Contains;

namespace {

std::string new_secret() {
  char* made = nullptr;
  REQUIRE(cluster_make_secret(&made) == CLUSTER_OK);
  std::string secret = made;
  cluster_text_free(made);
  return secret;
}

std::string free_address() { return "127.0.0.1:" + std::to_string(free_port()); }

// The first peer is the only voter, so every other copy only works.
struct SecretCopy : Host {
  SecretCopy() : Host([](cluster_runtime_options& options) { options.managed = 1; }) {}
  ~SecretCopy() {
    cluster_work_close(work);
    cluster_node_close(node);
  }

  std::int32_t open(const std::string& secret, const std::string& peers) {
    const std::string path = (directory / "node").string();
    cluster_enrollment enrollment = CLUSTER_ENROLLMENT_INIT;
    enrollment.secret = secret.c_str();
    enrollment.peers = peers.c_str();
    enrollment.cancel_tag = cancel_tag;
    cluster_node_options options = CLUSTER_NODE_OPTIONS_INIT;
    options.directory = path.c_str();
    options.listen = address.c_str();
    options.voters = 1;
    options.enrollment = &enrollment;
    const std::int32_t code = cluster_node_open(runtime, &options, &node);
    return code != CLUSTER_OK ? code : cluster_node_open_work(node, nullptr, &work);
  }

  static constexpr std::uint64_t cancel_tag = 99;
  const std::string address = free_address();
  cluster_node* node = nullptr;
  cluster_work* work = nullptr;
};

struct TwoCopies {
  TwoCopies() {
    const std::string secret = new_secret();
    REQUIRE(caller.open(secret, caller.address) == CLUSTER_OK);
    REQUIRE(callee.open(secret, caller.address) == CLUSTER_OK);
    REQUIRE(cluster_work_serve(callee.work, "greet", served) == CLUSTER_OK);
    request.member = callee.address.c_str();
    request.handler = "greet";
    request.body = {"Ada", 3};
  }

  static constexpr std::uint64_t served = 100;
  SecretCopy caller;
  SecretCopy callee;
  cluster_request request = CLUSTER_REQUEST_INIT;
};

TEST_CASE_METHOD(TwoCopies, "a call from C gets its handler's response or error", "[c]") {
  request.timeout_ms = 50'000;
  REQUIRE(cluster_work_call(caller.work, &request, 1) == CLUSTER_OK);
  const Happened call = callee.next(served);
  CHECK(call.text == caller.address);
  CHECK(call.rows.at(0).value == "Ada");
  CHECK((call.rows[0].position > 0 && call.rows[0].position <= 50'000));
  CHECK(cluster_work_respond(callee.work, call.event.a, slice("hello")) == CLUSTER_OK);
  CHECK(cluster_work_respond(callee.work, call.event.a, slice("again")) == CLUSTER_OK);
  CHECK(caller.next(1).text == "hello");
  CHECK(cluster_work_read(callee.work, call.event.a, 2) == CLUSTER_E_CLOSED);

  REQUIRE(cluster_work_call(caller.work, &request, 3) == CLUSTER_OK);
  cluster_work_fail(callee.work, callee.next(served).event.a, CLUSTER_E_CONFLICT, "it is taken");
  const Happened failed = caller.next(3);
  CHECK(failed.event.error == CLUSTER_E_CONFLICT);
  CHECK(failed.event.outcome == CLUSTER_MAYBE);
  CHECK_THAT(failed.text, Contains("it is taken"));

  request.kind = "shard";
  CHECK(cluster_work_call(caller.work, &request, 4) == CLUSTER_E_INVALID_ARGUMENT);
  CHECK(cluster_work_call(caller.work, nullptr, 4) == CLUSTER_E_INVALID_ARGUMENT);
  CHECK(cluster_log_members(cluster_registry_log(cluster_node_registry(callee.node)), 5) ==
        CLUSTER_E_UNSUPPORTED);
}

TEST_CASE_METHOD(TwoCopies, "a call from C ends when either side gives it up", "[c]") {
  REQUIRE(cluster_work_call(caller.work, &request, 1) == CLUSTER_OK);
  const std::uint64_t id = callee.next(served).event.a;

  SECTION("the caller cancels") {
    cluster_work_cancel(caller.work, 1);
    CHECK(caller.next(1).event.error == CLUSTER_E_CANCELLED);
    const Happened told = callee.next(served);
    CHECK(told.event.kind == CLUSTER_EVENT_CALL_CANCELLED);
    CHECK(told.event.a == id);
  }
  SECTION("the caller closes") {
    cluster_work_close(std::exchange(caller.work, nullptr));
    CHECK(caller.next(1).event.error == CLUSTER_E_CLOSED);
  }
  SECTION("the callee closes") {
    cluster_work_close(std::exchange(callee.work, nullptr));
    const Happened ended = caller.next(1);
    CHECK(ended.event.error != CLUSTER_OK);
    CHECK(ended.event.outcome == CLUSTER_MAYBE);
  }
}

TEST_CASE_METHOD(TwoCopies, "an opened call from C has a stream in each direction", "[c]") {
  std::uint64_t out = 0;
  REQUIRE(cluster_work_open_call(caller.work, &request, &out) == CLUSTER_OK);
  const std::uint64_t in = callee.next(served).event.a;

  caller.done(cluster_work_write(caller.work, out, slice("a"), 1), 1);
  CHECK(cluster_work_finish(caller.work, out) == CLUSTER_OK);
  REQUIRE(cluster_work_read(callee.work, in, 2) == CLUSTER_OK);
  CHECK(callee.next(2).text == "a");
  REQUIRE(cluster_work_read(callee.work, in, 3) == CLUSTER_OK);
  CHECK(callee.next(3).event.flags == CLUSTER_FLAG_ENDED);
  callee.done(cluster_work_write(callee.work, in, slice("b"), 4), 4);
  REQUIRE(cluster_work_read(caller.work, out, 5) == CLUSTER_OK);
  CHECK(caller.next(5).text == "b");

  REQUIRE(cluster_work_response(caller.work, out, 6) == CLUSTER_OK);
  cluster_work_close_call(caller.work, out);
  CHECK(caller.next(6).event.error == CLUSTER_E_CANCELLED);
  CHECK(callee.next(served).event.kind == CLUSTER_EVENT_CALL_CANCELLED);
  CHECK(cluster_work_write(caller.work, out, slice("c"), 7) == CLUSTER_E_CLOSED);
}

TEST_CASE("the wait for the peers is cancelled before or after it has begun", "[c]") {
  SecretCopy copy;
  const std::string secret = new_secret();
  const std::string absent = free_address();
  const auto policy = GENERATE(std::launch::deferred, std::launch::async);
  auto opened = std::async(policy, [&] { return copy.open(secret, absent); });

  cluster_enrollment_cancel(copy.runtime, SecretCopy::cancel_tag);

  CHECK(opened.get() == CLUSTER_E_CANCELLED);
}

TEST_CASE("a runtime refuses a secret that could be guessed, or one beside `insecure`", "[c]") {
  const std::string secret = new_secret();
  const Host host([&](cluster_runtime_options& options) { options.secret = secret.c_str(); });
  cluster_runtime* runtime = nullptr;
  cluster_runtime_options options = CLUSTER_RUNTIME_OPTIONS_INIT;
  options.queue = host.queue;

  options.secret = "password";
  CHECK(cluster_runtime_open(&options, &runtime) == CLUSTER_E_INVALID_ARGUMENT);
  CHECK_THAT(cluster_error_text(), Contains("32 characters"));

  options.secret = secret.c_str();
  options.insecure = 1;
  CHECK(cluster_runtime_open(&options, &runtime) == CLUSTER_E_INVALID_ARGUMENT);
  CHECK_THAT(cluster_error_text(), Contains("choose one"));
}

}  // namespace

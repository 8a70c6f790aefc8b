// A program's own functions and actors through the C API.
#include <atomic>
#include <future>
#include <thread>

#include "tests/bindings/calls.hpp"

using namespace cluster::test;
using Catch::Contains;

namespace {

constexpr std::int64_t patience_ms = 60'000;

std::int32_t join(void*, cluster_run* run, const cluster_slice* given, std::size_t count) {
  std::string joined;
  for (std::size_t i = 0; i < count; ++i) joined += (i > 0 ? "," : "") + string_of(given[i]);
  return cluster_run_return(run, slice(joined));
}

std::int32_t refuse(void*, cluster_run* run, const cluster_slice*, std::size_t) {
  return cluster_run_fail(run, CLUSTER_E_CONFLICT, "it is taken");
}

std::int32_t append(void*, cluster_run* run, const cluster_slice* given, std::size_t) {
  const std::string state = string_of(cluster_run_state(run)) + string_of(given[0]);
  cluster_run_set_state(run, slice(state));
  return cluster_run_return(run, cluster_run_state(run));
}

// Its function runs until it is cancelled.
struct Hanging {
  static std::int32_t run(void* context, cluster_run* call, const cluster_slice*, std::size_t) {
    auto& self = *static_cast<Hanging*>(context);
    cluster_run_watch(call, cancelled_tag);
    self.begun.set_value();
    while (cluster_run_is_cancelled(call) == 0) {
      cluster_run_progress(call, 0.25);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));  // poll
    }
    self.has_returned = true;
    return CLUSTER_E_CANCELLED;
  }

  static constexpr std::uint64_t cancelled_tag = 50;
  std::promise<void> begun;
  std::atomic<bool> has_returned = false;
};

cluster_argument value(const std::string& bytes) { return {slice(bytes), 0, 0, 0}; }
cluster_argument value_of(std::uint64_t future) { return {{nullptr, 0}, future, 0, 0}; }

cluster_submission call_of(const char* function) {
  cluster_submission call = CLUSTER_SUBMISSION_INIT;
  call.function = function;
  return call;
}

// The only copy of a program, with one slot.
struct OneCopy : Host {
  OneCopy() : Host([](cluster_runtime_options& options) { options.managed = 1; }) {
    char* secret = nullptr;
    REQUIRE(cluster_make_secret(&secret) == CLUSTER_OK);
    const std::string path = (directory / "node").string();
    const std::string address = "127.0.0.1:" + std::to_string(free_port());
    cluster_enrollment enrollment = CLUSTER_ENROLLMENT_INIT;
    enrollment.secret = secret;
    enrollment.peers = address.c_str();
    cluster_node_options options = CLUSTER_NODE_OPTIONS_INIT;
    options.directory = path.c_str();
    options.listen = address.c_str();
    options.voters = 1;
    options.enrollment = &enrollment;
    const std::int32_t opened = cluster_node_open(runtime, &options, &node);
    cluster_text_free(secret);
    REQUIRE(opened == CLUSTER_OK);
    REQUIRE(cluster_node_open_work(node, nullptr, &work) == CLUSTER_OK);
    cluster_functions_options one_slot = CLUSTER_FUNCTIONS_OPTIONS_INIT;
    one_slot.slots = 1;
    REQUIRE(cluster_functions_open(work, &one_slot, &functions) == CLUSTER_OK);
    define("join", join);
  }
  ~OneCopy() {
    cluster_functions_close(functions);
    cluster_node_close(node);
  }

  void define(const char* name, cluster_function function, void* context = nullptr) {
    REQUIRE(cluster_functions_define(functions, name, nullptr, function, context) == CLUSTER_OK);
  }
  std::int32_t try_submit(const cluster_submission& call, std::vector<cluster_argument> given,
                          std::uint64_t tag = 0) {
    submitted = tag;
    return cluster_functions_submit(functions, &call, given.data(), given.size(), &submitted);
  }
  std::uint64_t submit(const cluster_submission& call, std::vector<cluster_argument> given = {},
                       std::uint64_t tag = 0) {
    const std::int32_t code = try_submit(call, std::move(given), tag);
    INFO(cluster_error_text());
    REQUIRE(code == CLUSTER_OK);
    return submitted;
  }
  std::int32_t error_of(std::uint64_t future) {
    return cluster_functions_get(functions, future, patience_ms, &got);
  }
  std::string get(std::uint64_t future) {
    const std::int32_t code = error_of(future);
    INFO(cluster_error_text());
    REQUIRE(code == CLUSTER_OK);
    REQUIRE(got.is_pending == 0);
    return string_of(got.bytes);
  }

  cluster_node* node = nullptr;
  cluster_work* work = nullptr;
  cluster_functions* functions = nullptr;
  std::uint64_t submitted = 0;
  cluster_value got{};
  Hanging hanging;
  std::atomic<int> count = 0;
};

TEST_CASE_METHOD(OneCopy, "a C function gets values, futures and sequels", "[c][functions]") {
  const cluster_slice parts[] = {{"b", 1}, {"c", 1}};
  std::uint64_t stored = 0;
  REQUIRE(cluster_functions_put(functions, parts, 2, &stored) == CLUSTER_OK);
  const cluster_argument sequel{{"e", 1}, 0, 1, 0};

  submit(call_of("join"), {value("a"), value_of(stored), value("d"), sequel, value("")}, 1);

  CHECK(next(1).text == "a,bc,de,");
  CHECK(get(1) == "a,bc,de,");
  CHECK(get(submit(call_of("join"))).empty());
}

TEST_CASE_METHOD(OneCopy, "the event of a large result has only its size", "[c][functions]") {
  const std::string large(1 << 20, 'x');

  submit(call_of("join"), {value(large)}, 1);

  const Happened done = next(1);
  CHECK((done.event.flags & CLUSTER_FLAG_MORE) != 0);
  CHECK(done.event.a == large.size());
  CHECK((get(1) == large));
}

TEST_CASE_METHOD(OneCopy, "a C function's error fails the calls that need it", "[c][functions]") {
  define("refuse", refuse);

  submit(call_of("join"), {value_of(submit(call_of("refuse")))}, 1);

  const Happened failed = next(1);
  CHECK(failed.event.error == CLUSTER_E_CONFLICT);
  CHECK_THAT(failed.text, Contains("it is taken"));
  CHECK(error_of(1) == CLUSTER_E_CONFLICT);
}

TEST_CASE_METHOD(OneCopy, "a C function that waits frees its slot", "[c][functions]") {
  static constexpr auto nest = [](cluster_functions* all, cluster_run* run) {
    cluster_submission call = call_of("join");
    call.parent = run;
    const cluster_argument argument{{"inner", 5}, 0, 0, 0};
    std::uint64_t future = 0;
    cluster_value inner{};
    cluster_functions_submit(all, &call, &argument, 1, &future);
    const std::int32_t code = cluster_functions_get(all, future, patience_ms, &inner);
    return code != CLUSTER_OK ? code : cluster_run_return(run, inner.bytes);
  };
  const auto here = [](void* all, cluster_run* run, const cluster_slice*, std::size_t) {
    return nest(static_cast<cluster_functions*>(all), run);
  };
  const auto elsewhere = [](void* all, cluster_run* run, const cluster_slice*, std::size_t) {
    cluster_run_pause(run);
    const std::int32_t code =
        std::async(std::launch::async, nest, static_cast<cluster_functions*>(all), run).get();
    cluster_run_resume(run);
    return code;
  };
  define("here", here, functions);
  define("elsewhere", elsewhere, functions);

  CHECK(get(submit(call_of("here"))) == "inner");
  CHECK(get(submit(call_of("elsewhere"))) == "inner");
}

TEST_CASE_METHOD(OneCopy, "a running C function is watched and ended", "[c][functions]") {
  define("hang", Hanging::run, &hanging);
  submit(call_of("hang"), {}, 1);
  REQUIRE(cluster_functions_watch(functions, 1, 2) == CLUSTER_OK);
  hanging.begun.get_future().wait();
  CHECK(next(2).event.b == 250'000);
  CHECK(cluster_functions_get(functions, 1, 0, &got) == CLUSTER_OK);
  CHECK(got.is_pending == 1);

  SECTION("only a call that has not begun is withdrawn") {
    const std::uint64_t queued = submit(call_of("join"));
    CHECK(cluster_functions_withdraw(functions, 1) == 0);
    CHECK(cluster_functions_withdraw(functions, queued) == 1);
    CHECK(error_of(queued) == CLUSTER_E_CANCELLED);
  }
  SECTION("it is cancelled") {
    cluster_functions_cancel(functions, 1);
    CHECK(next(1).event.error == CLUSTER_E_CANCELLED);
    CHECK(next(Hanging::cancelled_tag).event.kind == CLUSTER_EVENT_CALL_CANCELLED);
  }
  SECTION("the functions stop, and a released future still gets its event") {
    cluster_functions_release(functions, &submitted, 1);
    cluster_functions_stop(functions);
    CHECK(hanging.has_returned);
    CHECK(next(1).event.error == CLUSTER_E_CLOSED);
    CHECK(try_submit(call_of("join"), {}) == CLUSTER_E_CLOSED);
  }
}

TEST_CASE_METHOD(OneCopy, "a keyed call from C has one result", "[c][functions]") {
  cluster_submission call = call_of("join");
  call.key = {"film/7", 6};

  CHECK(get(submit(call, {value("a")})) == "a");
  CHECK(error_of(submit(call, {value("b")})) == CLUSTER_E_ALREADY_EXISTS);
  CHECK(done(cluster_functions_forget(functions, slice("film/"), 1), 1) == 1);
  CHECK(get(submit(call, {value("b")})) == "b");
}

TEST_CASE_METHOD(OneCopy, "each actor from C has its own state", "[c][functions]") {
  cluster_actor_type type = CLUSTER_ACTOR_TYPE_INIT;
  type.name = "text";
  type.count = 2;
  type.is_unsaved = GENERATE(0, 1);
  type.function = append;
  type.context = &count;
  type.forget = [](void* bytes, cluster_slice state) {
    *static_cast<std::atomic<int>*>(bytes) += static_cast<int>(state.size);
  };
  REQUIRE(cluster_functions_open_actors(functions, &type) == CLUSTER_OK);
  cluster_submission ada = call_of("text");
  cluster_submission bob = ada;
  ada.actor = {"ada", 3};
  bob.actor = {"bob", 3};

  submit(ada, {value("a")});
  CHECK(get(submit(bob, {value("b")})) == "b");
  CHECK(get(submit(ada, {value("c")})) == "ac");

  cluster_functions_close(std::exchange(functions, nullptr));
  CHECK(count == 3 * type.is_unsaved);
}

TEST_CASE_METHOD(OneCopy, "mistakes with functions from C are refused", "[c][functions]") {
  constexpr std::int32_t invalid = CLUSTER_E_INVALID_ARGUMENT;
  cluster_functions* second = nullptr;
  CHECK(cluster_functions_open(nullptr, nullptr, &second) == invalid);
  CHECK(cluster_functions_open(work, nullptr, &second) != CLUSTER_OK);

  CHECK(cluster_functions_define(functions, "join", nullptr, join, nullptr) ==
        CLUSTER_E_ALREADY_EXISTS);
  CHECK(cluster_functions_define(functions, nullptr, nullptr, join, nullptr) == invalid);
  CHECK(cluster_functions_define(functions, "none", nullptr, nullptr, nullptr) == invalid);
  CHECK(cluster_functions_open_actors(functions, nullptr) == invalid);

  cluster_submission call = call_of("join");
  CHECK(cluster_functions_submit(functions, nullptr, nullptr, 0, &submitted) == invalid);
  CHECK(cluster_functions_submit(functions, &call, nullptr, 1, &submitted) == invalid);
  CHECK(cluster_functions_submit(functions, &call, nullptr, 0, nullptr) == invalid);
  CHECK(try_submit(call_of(nullptr), {}) == invalid);
  CHECK(try_submit(call, {value_of(7)}) == invalid);
  CHECK(try_submit(call, {}, std::uint64_t{1} << 63) == invalid);
  const std::uint64_t taken = submit(call, {}, 1);
  CHECK(try_submit(call, {}, taken) != CLUSTER_OK);
  call.needs = "gpus";
  CHECK(try_submit(call, {}) == invalid);

  CHECK(cluster_functions_get(functions, taken, 0, nullptr) == invalid);
  cluster_functions_release(functions, &taken, 1);
  cluster_functions_release(functions, &taken, 1);
  cluster_functions_cancel(functions, taken);
  CHECK(error_of(taken) == invalid);
  CHECK(cluster_functions_watch(functions, taken, 2) == invalid);
}

}  // namespace

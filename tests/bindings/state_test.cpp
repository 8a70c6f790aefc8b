// Proposals, states, hosts and log lines through the C API.
#include <atomic>

#include "tests/bindings/calls.hpp"

namespace cluster::test {
namespace {

// Concatenates its commands. Each result is the whole text.
struct JoinedText {
  std::string text;
  std::atomic<int> views = 0;
  std::atomic<int> restores = 0;

  static JoinedText& of(void* context) { return *static_cast<JoinedText*>(context); }

  cluster_state functions() {
    cluster_state state = CLUSTER_STATE_INIT;
    state.context = this;
    state.apply = [](void* self, const cluster_entry* entry,
                     cluster_slice* result) -> std::int32_t {
      if (string_of(entry->data) == "fail") return cluster_state_fail("out of ink");
      *result = slice(of(self).text += string_of(entry->data));
      return CLUSTER_OK;
    };
    state.begin_snapshot = [](void* self, void** view) -> std::int32_t {
      *view = new std::string(of(self).text);
      of(self).views += 1;
      return CLUSTER_OK;
    };
    state.write_snapshot = [](void*, void* view, cluster_state_writer* to) {
      return cluster_state_write(to, slice(*static_cast<std::string*>(view)));
    };
    state.release_snapshot = [](void* self, void* view) {
      delete static_cast<std::string*>(view);
      of(self).views -= 1;
    };
    state.restore = [](void* self, cluster_state_reader* from) {
      of(self).restores += 1;
      of(self).text.clear();
      for (;;) {
        char part[2];
        std::size_t count = 0;
        const std::int32_t code = cluster_state_read(from, part, sizeof part, &count);
        if (count == 0) return code;
        of(self).text.append(part, count);
      }
    };
    return state;
  }
};

struct StateHost : Host {
  StateHost() {
    options.state = &functions;
    options.request_timeout_ms = 60'000;
  }
  ~StateHost() { cluster_log_close(log); }

  std::int32_t open() { return cluster_log_open(runtime, &options, &log); }
  void close() { cluster_log_close(std::exchange(log, nullptr)); }
  Happened propose(const std::string& command) {
    REQUIRE(cluster_log_propose(log, slice(command), nullptr, 1) == CLUSTER_OK);
    return next(1);
  }

  JoinedText state;
  cluster_state functions = state.functions();
  cluster_log_options options = alone("log");
  cluster_log* log = nullptr;
};

TEST_CASE_METHOD(StateHost, "a state answers proposals and is restored from a stream", "[c]") {
  REQUIRE(open() == CLUSTER_OK);
  CHECK(propose("abc").text == "abc");
  done(cluster_log_take_snapshot(log, nullptr, 2), 2);
  CHECK(propose("d").text == "abcd");
  close();
  CHECK(state.views == 0);

  REQUIRE(open() == CLUSTER_OK);
  CHECK(propose("e").text == "abcde");
  CHECK(state.restores == 1);
}

TEST_CASE_METHOD(StateHost, "the proposals of a group succeed and fail separately", "[c]") {
  REQUIRE(open() == CLUSTER_OK);
  const std::string large(2 << 20, 'x');
  const cluster_slice commands[] = {{"a", 1}, slice(large)};
  REQUIRE(cluster_log_propose_all(log, commands, 2, nullptr, 1) == CLUSTER_OK);

  cluster_event event{};
  REQUIRE(cluster_queue_next(queue, &event, sizeof event, 1, 60'000) == 1);
  REQUIRE(event.item_count == 2);
  const auto* results = static_cast<const cluster_result*>(event.items);
  CHECK(string_of(results[0].data) == "a");
  CHECK(results[1].error == CLUSTER_E_TOO_LARGE);
}

TEST_CASE_METHOD(StateHost, "a failed or detached state fails its barriers", "[c]") {
  const bool is_detached = GENERATE(false, true);
  REQUIRE(open() == CLUSTER_OK);
  if (is_detached) cluster_log_detach_state(log);

  CHECK(propose("fail").event.error != CLUSTER_OK);
  REQUIRE(cluster_log_read_barrier(log, nullptr, 2) == CLUSTER_OK);
  CHECK_THAT(next(2).text, Catch::Contains(is_detached ? "detached" : "out of ink"));
}

TEST_CASE_METHOD(StateHost, "an incomplete state is refused, and older options have none", "[c]") {
  cluster_registry* registry = nullptr;
  CHECK(cluster_registry_open(runtime, &options, &registry) == CLUSTER_E_INVALID_ARGUMENT);
  functions.sync = [](void*) { return 0; };
  CHECK(open() == CLUSTER_E_INVALID_ARGUMENT);
  CHECK_THAT(cluster_error_text(), Catch::Contains("all or none"));
  functions.restore = nullptr;
  CHECK(open() == CLUSTER_E_INVALID_ARGUMENT);
  CHECK_THAT(cluster_error_text(), Catch::Contains("restore"));

  options.size = offsetof(cluster_log_options, state);
  REQUIRE(open() == CLUSTER_OK);
  CHECK(propose("a").event.error == CLUSTER_E_UNSUPPORTED);
}

TEST_CASE_METHOD(StateHost, "a hosted log is restored from its backup", "[c]") {
  const std::string listen = "127.0.0.1:" + std::to_string(options.members->port);
  const std::string backup = directory / "backup";
  cluster_log_host_options how = CLUSTER_LOG_HOST_OPTIONS_INIT;
  how.directory = std::exchange(options.directory, nullptr);
  how.cluster = options.cluster;
  how.self = 1;
  how.listen = listen.c_str();
  cluster_log_host* host = nullptr;
  REQUIRE(cluster_log_host_open(runtime, &how, &host) == CLUSTER_OK);
  const bool outlives_runtime = GENERATE(false, true);
  if (outlives_runtime) cluster_runtime_close(std::exchange(runtime, nullptr));
  REQUIRE(cluster_log_host_open_log(host, 3, &options, &log) == CLUSTER_OK);
  propose("a");
  done(cluster_log_backup(log, backup.c_str(), nullptr, 2), 2);
  propose("b");
  close();

  CHECK(cluster_log_host_remove_log(host, 3) == CLUSTER_OK);
  options.member_count = 0;
  CHECK(cluster_log_host_restore_log(host, 4, backup.c_str(), &options, &log) == CLUSTER_OK);
  cluster_log_host_close(host);
  CHECK(propose("c").text == "ac");
}

TEST_CASE_METHOD(StateHost, "a log is founded once, restored and recovered", "[c]") {
  const std::string backup = directory / "backup";
  options.member_count = 0;
  REQUIRE(open() == CLUSTER_E_INVALID_ARGUMENT);
  REQUIRE(cluster_error_reason() != nullptr);
  CHECK_THAT(cluster_error_reason(), Catch::Contains("no_replica"));
  options.member_count = 1;
  REQUIRE(cluster_log_found(runtime, &options, &log) == CLUSTER_OK);
  propose("a");
  done(cluster_log_backup_local(log, backup.c_str(), nullptr, 2), 2);
  propose("b");
  close();
  CHECK(cluster_log_found(runtime, &options, &log) == CLUSTER_E_ALREADY_EXISTS);

  state.text.clear();
  REQUIRE(cluster_log_recover(runtime, &options, &log) == CLUSTER_OK);
  CHECK(propose("c").text == "abc");
  close();
  state.text.clear();
  options.directory = alone("restored").directory;
  REQUIRE(cluster_log_restore(runtime, backup.c_str(), &options, &log) == CLUSTER_OK);
  CHECK(propose("d").text == "ad");
}

TEST_CASE_METHOD(StateHost, "a key is applied once with a time, and a query sees it", "[c]") {
  functions.apply = nullptr;
  functions.apply_timed = [](void* self, const cluster_entry*, std::int64_t time_ms,
                             cluster_slice* result) -> std::int32_t {
    *result = slice(JoinedText::of(self).text += time_ms > 0 ? "timed" : "untimed");
    return CLUSTER_OK;
  };
  functions.answer_query = [](void* self, cluster_slice request,
                              cluster_slice* response) -> std::int32_t {
    *response = slice(JoinedText::of(self).text);
    return request.size == 0 ? CLUSTER_OK : CLUSTER_E_NOT_FOUND;
  };
  options.entry_times = 1;
  REQUIRE(open() == CLUSTER_OK);
  for (int i = 0; i < 2; ++i) {
    done(cluster_log_propose_once(log, {"key", 3}, {"x", 1}, nullptr, 1), 1);
  }

  REQUIRE(cluster_log_query(log, {"?", 1}, nullptr, 2) == CLUSTER_OK);
  CHECK(next(2).event.error == CLUSTER_E_NOT_FOUND);
  REQUIRE(cluster_log_query(log, {}, nullptr, 3) == CLUSTER_OK);
  CHECK(next(3).text == "timed");
}

TEST_CASE_METHOD(StateHost, "a program of release 1.0 has no later options or functions", "[c]") {
  const bool is_old = GENERATE(false, true);
  options.label = "v2";
  options.priority = 5;
  functions.answer_query = [](void*, cluster_slice, cluster_slice*) { return 0; };
  if (is_old) {
    options.size = offsetof(cluster_log_options, state_stall_timeout_ms);
    functions.size = offsetof(cluster_state, apply_timed);
  }
  REQUIRE(open() == CLUSTER_OK);
  CHECK(propose("a").text == "a");
  REQUIRE(cluster_log_query(log, {}, nullptr, 2) == CLUSTER_OK);
  CHECK(next(2).event.error == (is_old ? CLUSTER_E_UNSUPPORTED : CLUSTER_OK));

  REQUIRE(cluster_log_members(log, 3) == CLUSTER_OK);
  const cluster_event event = next(3).event;
  REQUIRE(event.item_count == 1);
  CHECK(event.item_size == sizeof(cluster_member));
  const auto* details = static_cast<const cluster_member_details*>(event.handle);
  CHECK(std::string(details->label) == (is_old ? "" : "v2"));
  CHECK(details->priority == (is_old ? 1U : 5U));
}

TEST_CASE_METHOD(StateHost, "incomplete files, sessions and addresses are refused", "[c]") {
  const auto is_refused_for = [&](const char* advice) {
    CHECK(open() == CLUSTER_E_INVALID_ARGUMENT);
    CHECK_THAT(cluster_error_text(), Catch::Contains(advice));
  };
  functions.put_session = [](void*, cluster_slice, cluster_slice) { return 0; };
  is_refused_for("load_sessions");
  functions.load_sessions = [](void*, cluster_session_list*) { return 0; };
  is_refused_for("only a durable state");
  functions.transfer_directory = "transfer";
  is_refused_for("adopt_files");
  options.address_count = 1;
  is_refused_for("addresses is NULL");
}

TEST_CASE_METHOD(StateHost, "a truncation ends a follower with an error, but no wait", "[c]") {
  options.state = nullptr;
  REQUIRE(open() == CLUSTER_OK);
  auto append = [&] { return done(cluster_log_append(log, {"x", 1}, nullptr, 1), 1); };
  const std::uint64_t first = append();
  REQUIRE(cluster_log_wait(log, first + 10, 2) == CLUSTER_OK);
  done(cluster_log_truncate(log, append(), nullptr, 3), 3);
  for (int i = 0; i < 10; ++i) append();

  CHECK(next(2).event.a > first + 10);
  REQUIRE(cluster_log_follow(log, first, 4) == CLUSTER_OK);
  CHECK(next(4).event.error == CLUSTER_E_TRUNCATED);
  REQUIRE(cluster_log_follow(log, 1, 5) == CLUSTER_OK);  // From the first entry that is kept.
  CHECK(!next(5).rows.empty());
}

TEST_CASE_METHOD(StateHost, "log lines that find the queue full are counted", "[c]") {
  cluster_runtime_close(runtime);
  cluster_queue_close(queue);
  const cluster_queue_options tiny{sizeof tiny, 1};
  REQUIRE(cluster_queue_open(&tiny, &queue) == CLUSTER_OK);
  cluster_runtime_options how = CLUSTER_RUNTIME_OPTIONS_INIT;
  how.queue = queue;
  how.insecure = 1;
  how.log_tag = 9;
  how.log_level = 5;
  CHECK(cluster_runtime_open(&how, &runtime) == CLUSTER_E_INVALID_ARGUMENT);
  how.log_level = CLUSTER_LEVEL_INFO;
  REQUIRE(cluster_runtime_open(&how, &runtime) == CLUSTER_OK);
  for (int i = 0; i < 2; ++i) {
    REQUIRE(open() == CLUSTER_OK);
    close();
  }

  CHECK(next(9).event.a == 0);
  REQUIRE(open() == CLUSTER_OK);
  CHECK(next(9).event.a > 0);
}

}  // namespace
}  // namespace cluster::test

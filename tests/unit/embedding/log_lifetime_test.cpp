// Tests the destruction of logs and their runtime in unusual orders, places and processes.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <future>

#include "cluster/log_client.hpp"
#include "tests/unit/embedding/fixtures.hpp"

namespace cluster::embedding_test {

TEST_CASE("a runtime, a host, its log and a client end in every order", "[embedding]") {
  testing::LocalCluster place(1);
  const LogOptions options = place.log_options(0);
  const LogHostOptions hosting = host_options_of(options);
  const auto threads = count_threads();
  std::array<std::size_t, 4> order{0, 1, 2, 3};
  do {
    CAPTURE(order);
    auto runtime = start_runtime();
    auto host = share(LogHost::open(*runtime, hosting));
    auto log = share(host->open_log(LogId(1), {.members = options.members}));
    auto client =
        share(LogClient::open(*runtime, {.cluster = options.cluster, .members = {hosting.listen}}));
    auto entries = log->entries(Position(1000));
    const auto appended = log->append(Bytes("x"));
    const auto sent = client->append(Bytes("y"));
    const auto read = entries.next();

    std::array<std::shared_ptr<void>, 4> objects{std::move(runtime), std::move(host),
                                                 std::move(log), std::move(client)};
    for (const std::size_t next : order) objects[next].reset();

    REQUIRE(threads_fall_to(threads));
    CHECK((appended.is_done() && sent.is_done() && read.is_done()));
    CHECK(fails_with(entries.next().get(), Errc::closed));
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST_CASE("a log works after its runtime is destroyed, without the runtime's sink", "[embedding]") {
  struct Sink final : LogSink {
    void write(const LogLine&) override { ++lines; }
    std::atomic<int> lines = 0;
  } sink;
  testing::LocalCluster place(1);
  const LogOptions options = place.log_options(0);
  auto runtime = start_runtime({.log_sink = &sink, .log_level = LogLevel::debug});
  const auto host = share(LogHost::open(*runtime, host_options_of(options)));

  runtime.reset();

  sink.lines = 0;
  const auto log = share(host->open_log(LogId(1), {.members = options.members}));
  CHECK(log->append(Bytes("x"), patient).get());
  CHECK(sink.lines == 0);
}

TEST_CASE("a callback may destroy the log and the runtime", "[embedding]") {
  const std::string where = GENERATE("delivery thread", "node thread", "apply");
  CAPTURE(where);
  testing::LocalCluster place(1);
  const auto threads = count_threads();
  CountingState state;
  LogOptions options = place.log_options(0);
  options.state = &state;
  auto runtime = start_runtime({.deliver_on_node_thread = where == "node thread"});
  auto log = share(Log::open(*runtime, options));
  std::promise<void> returned;
  std::promise<void> destroyed;
  const auto destroy = [&] {
    returned.get_future().wait();
    log.reset();
    runtime.reset();
    destroyed.set_value();
  };
  if (where == "apply") state.on_apply = destroy;

  auto proposed = log->propose(Bytes("x"), patient);
  returned.set_value();
  if (where != "apply") proposed.then([&](const auto&) { destroy(); });

  destroyed.get_future().wait();
  CHECK(threads_fall_to(threads));
}

TEST_CASE("a forked child gets errors from hosts, logs, readers and clients", "[embedding]") {
  testing::LocalCluster place(1);
  const LogOptions options = place.log_options(0);
  const LogHostOptions hosting = host_options_of(options);
  const std::string backup = options.directory + "/backup";
  CountingState state;
  auto runtime = start_runtime();
  auto host = share(LogHost::open(*runtime, hosting));
  auto log = share(host->open_log(LogId(1), {.members = options.members, .state = &state}));
  auto client =
      share(LogClient::open(*runtime, {.cluster = options.cluster, .members = {hosting.listen}}));
  REQUIRE(log->propose(Bytes("x"), patient).get());

  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    auto expect_refusal = [call = 0](const auto& result) mutable {
      ++call;
      if (!fails_with(result, Errc::unsupported)) ::_exit(call);
    };
    expect_refusal(log->propose(Bytes("y")).get());
    expect_refusal(log->entries(Position(1)).next().get());
    expect_refusal(log->backup(backup).get());
    expect_refusal(log->replace_member(NodeId(1), NodeId(2)).get());
    expect_refusal(client->propose(Bytes("y")).get());
    expect_refusal(LogHost::open(*runtime, hosting));
    expect_refusal(host->open_log(LogId(2), {}));
    expect_refusal(host->remove_log(LogId(1)));
    expect_refusal(host->restore_log(LogId(2), backup, {}));
    expect_refusal(host->recover_log(LogId(1), {}));
    if (log->health().is_live) ::_exit(100);
    runtime.reset();
    host.reset();
    log.reset();
    client.reset();
    ::_exit(0);
  }

  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CAPTURE(WEXITSTATUS(status));
  CHECK(status == 0);
  CHECK(log->propose(Bytes("z"), patient).get().value() == Bytes("2"));
}

}  // namespace cluster::embedding_test

// Tests a host with its own Asio, whose settings give its types another layout than the library's.
#define ASIO_DISABLE_EPOLL

#include <algorithm>
#include <array>
#include <asio/steady_timer.hpp>
#include <future>
#include <stdexcept>

#include "cluster/adapters/asio.hpp"
#include "tests/unit/embedding/fixtures.hpp"

namespace cluster::embedding_test {

TEST_CASE("a stopped io_context, a runtime and a log end in every order", "[embedding]") {
  testing::LocalCluster place(1);
  std::array<std::size_t, 3> order{0, 1, 2};
  do {
    CAPTURE(order);
    CountingState state;
    auto io = std::make_shared<asio::io_context>();
    auto runtime =
        start_runtime({.deliver_on = asio_executor(*io), .background_on = asio_executor(*io)});
    LogOptions options = place.log_options(0);
    options.state = &state;
    options.apply_on = asio_executor(*io);
    auto log = share(Log::open(*runtime, options));
    {
      asio::steady_timer limit(*io, patient.timeout);
      limit.async_wait([](auto) {});
      log->propose(Bytes("x"), patient).then([&](const Result<Bytes>& result) {
        CHECK(result);
        io->stop();
      });
      io->run();
    }
    int ended = 0;
    log->take_snapshot().then([&](const auto&) { ++ended; });
    for (int i = 0; i < 9; ++i) log->propose(Bytes("y")).then([&](const auto&) { ++ended; });

    std::array<std::shared_ptr<void>, 3> objects{std::move(io), std::move(runtime), std::move(log)};
    for (const std::size_t next : order) objects[next].reset();

    CHECK(ended == 10);
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST_CASE("a runtime ends although its executor silently stopped after an exception",
          "[embedding]") {
  testing::LocalCluster place(1);
  asio::io_context io;
  const auto work = asio::make_work_guard(io);
  auto runtime = start_runtime({.deliver_on = asio_executor(io)});
  auto log = share(Log::open(*runtime, place.log_options(0)));
  log->append(Bytes("x")).then([](const auto&) { throw std::runtime_error("of the host"); });
  CHECK_THROWS(io.run());
  int ended = 0;
  log->append(Bytes("y")).then([&](const auto&) { ++ended; });

  log.reset();
  runtime.reset();

  CHECK(ended == 1);
  io.poll();
  CHECK(ended == 1);
}

TEST_CASE("a runtime waits for a loop that is busy on another thread", "[embedding]") {
  testing::LocalCluster place(1);
  asio::io_context io;
  auto runtime = start_runtime({.deliver_on = asio_executor(io)});
  auto log = share(Log::open(*runtime, place.log_options(0)));
  std::promise<void> busy;
  std::promise<void> destroyed;
  log->append(Bytes("x")).then([&](const auto&) {
    asio::post(io, [&] {
      busy.set_value();
      destroyed.get_future().wait_for(std::chrono::seconds(3));
    });
  });
  auto work = asio::make_work_guard(io);
  const std::jthread loop([&] { io.run(); });
  busy.get_future().wait();
  std::thread::id ran_on;
  log->append(Bytes("y")).then([&](const auto&) { ran_on = std::this_thread::get_id(); });

  log.reset();
  runtime.reset();
  destroyed.set_value();
  work.reset();

  CHECK(ran_on == loop.get_id());
}

TEST_CASE("an observer on the host's loop may destroy the log and the runtime", "[embedding]") {
  testing::LocalCluster place(1);
  asio::io_context io;
  auto work = asio::make_work_guard(io);
  auto runtime = start_runtime({.deliver_on = asio_executor(io)});
  auto log = share(Log::open(*runtime, place.log_options(0)));

  log->watch_leadership([&](const Leadership&) {
    log.reset();
    runtime.reset();
    work.reset();
  });
  io.run();

  CHECK(Log::open(place.runtime(0), place.log_options(0)));
}

}  // namespace cluster::embedding_test

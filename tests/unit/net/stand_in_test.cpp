// The node thread makes short calls of states, and gathers the calls of continuations. Neither lets
// a user's code stall it.
#include <atomic>
#include <future>
#include <latch>

#include "tests/unit/net/support.hpp"

using namespace net_test;
using cluster::Runtime;
using cluster::runtime::run_on_node;

namespace {

// Posts calls from the node thread to a state's queue, each after the last, as a busy log does.
class BusyState {
 public:
  explicit BusyState(std::size_t workers_max = 16)
      : runtime_(Runtime::threads({.security = cluster::Insecure{}, .workers_max = workers_max})) {
    run_on_node(host, [&] { node_thread = std::this_thread::get_id(); });
  }

  // Ends when `call` has returned false.
  std::future<void> repeat(std::function<bool()> call) {
    call_ = std::move(call);
    done_ = {};
    auto ended = done_.get_future();
    post_next();
    return ended;
  }

 private:
  void post_next() {
    host.post([this] { queue_->post([this] { call_() ? post_next() : done_.set_value(); }); });
  }

  std::function<bool()> call_;
  std::promise<void> done_;
  Runtime runtime_;

 public:
  cluster::runtime::Host& host = runtime_.host();
  std::thread::id node_thread;

 private:
  std::shared_ptr<cluster::runtime::WorkQueue> queue_ =
      host.make_queue(cluster::runtime::WorkKind::apply);
};

}  // namespace

TEST_CASE("a call that blocks on the node thread does not stall the node", "[net][host]") {
  BusyState state;
  for (int round = 0; round < 3; ++round) {
    std::thread::id stand_in;
    bool was_node = true;
    const auto block_if_inline = [&] {
      if (std::this_thread::get_id() != state.node_thread) return true;
      was_node = state.host.on_node_thread();
      run_on_node(state.host, [&] { stand_in = std::this_thread::get_id(); });
      return false;
    };

    state.repeat(block_if_inline).get();

    CHECK_FALSE(was_node);
    CHECK(stand_in != std::thread::id());
    CHECK(stand_in != state.node_thread);
    CHECK(eventually([&] {
      bool is_back = false;
      run_on_node(state.host, [&] { is_back = std::this_thread::get_id() == state.node_thread; });
      return is_back;
    }));
  }
}

TEST_CASE("long calls, and all calls of a single worker, stay off the node thread", "[net][host]") {
  const bool is_long = GENERATE(false, true);
  BusyState state(is_long ? 16 : 1);
  int calls = 0;
  int inline_calls = 0;
  const auto count = [&] {
    const auto end = std::chrono::steady_clock::now() + std::chrono::microseconds(400);
    while (is_long && std::chrono::steady_clock::now() < end) {
    }
    inline_calls += std::this_thread::get_id() == state.node_thread ? 1 : 0;
    return ++calls < 300;
  };

  state.repeat(count).get();

  CHECK(inline_calls == 0);
}

TEST_CASE("a continuation that blocks does not hold back its calls", "[net][host]") {
  std::latch arrived(1);
  std::latch returned(1);
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  auto& host = runtime.host();
  std::atomic<bool> is_on_node = false;

  run_on_node(host, [&] {
    host.delivery()->execute([&] {
      host.post_gathered([&] {
        is_on_node = host.on_node_thread();
        arrived.count_down();
      });
      arrived.wait();
    });
    host.delivery()->execute([&] { returned.count_down(); });
  });
  returned.wait();

  CHECK(is_on_node);
}

TEST_CASE("gathered posts keep their order among the others", "[net][host]") {
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  auto& host = runtime.host();
  std::vector<int> seen;
  std::latch done(1000);

  run_on_node(host, [&] {
    for (int i = 0; i < 1000; ++i) {
      host.delivery()->execute([&, i] {
        const auto note = [&, i] {
          seen.push_back(i);
          done.count_down();
        };
        i % 7 == 0 ? host.post(note) : host.post_gathered(note);
      });
    }
  });
  done.wait();
  run_on_node(host, [] {});  // TSan does not see that the wait orders the threads.

  CHECK(std::ranges::is_sorted(seen));
}

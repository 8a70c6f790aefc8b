// Tests hosts with names: slow lookups, and addresses that do not answer. No name server is asked.
#include <sys/resource.h>
#include <sys/wait.h>

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <set>

#include "runtime/net/resolver.hpp"
#include "tests/unit/net/support.hpp"
#include "tests/unit/sockets.hpp"

using namespace net_test;
using cluster::net::Resolver;
using cluster::net::SocketAddress;

namespace {

// Knows the names that the test defines. For some names, it does not answer until the test ends.
class TableResolver final : public Resolver {
 public:
  void add(const std::string& host, std::vector<std::string> addresses) {
    std::lock_guard lock(mutex_);
    table_[host] = std::move(addresses);
  }
  // Must be called before the end of a test that looked up a name beginning with "silent".
  void answer_all() {
    std::lock_guard lock(mutex_);
    is_answering_ = true;
    changed_.notify_all();
  }
  int asked() const { return asked_; }

  Result<std::vector<SocketAddress>> resolve(const std::string& host) override {
    ++asked_;
    std::unique_lock lock(mutex_);
    if (host.starts_with("silent")) changed_.wait(lock, [this] { return is_answering_; });
    auto found = table_.find(host);
    if (found == table_.end()) return Error{Errc::unreachable, "the test knows no such name"};
    std::vector<SocketAddress> addresses;
    for (const auto& address : found->second) {
      addresses.push_back(cluster::net::numeric_address({.host = address, .port = 0}).value());
    }
    return addresses;
  }

 private:
  std::atomic<int> asked_ = 0;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, std::vector<std::string>> table_;
  bool is_answering_ = false;
};

struct Names {
  std::shared_ptr<TableResolver> resolver = std::make_shared<TableResolver>();
  cluster::net::TcpOptions options() const {
    cluster::net::TcpOptions tcp;
    tcp.resolver = resolver;
    // For a slow machine. No test waits for this timeout.
    tcp.dial_timeout = std::chrono::seconds(60);
    return tcp;
  }
  ~Names() { resolver->answer_all(); }
};

// A listener whose backlog is full, so it accepts no further connection.
class SilentListener {
 public:
  explicit SilentListener(const Endpoint& endpoint) {
    listener_ = cluster::net::open_listener(endpoint).value();
    REQUIRE(::listen(listener_.get(), 0) == 0);
    const auto address = cluster::net::numeric_address(endpoint).value();
    for (auto& one : waiting_) one = cluster::net::start_connect(address).value();
  }

 private:
  cluster::net::Descriptor listener_;
  std::array<cluster::net::Descriptor, 4> waiting_;
};

// Sets how many processes and threads the user of this process may have. Those that exist go on.
void limit_threads(rlim_t count) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NPROC, &limit);
  limit.rlim_cur = std::min(count, limit.rlim_max);
  ::setrlimit(RLIMIT_NPROC, &limit);
}

bool can_start_thread() {
  pthread_t thread;
  auto nothing = [](void*) -> void* { return nullptr; };
  return ::pthread_create(&thread, nullptr, nothing, nullptr) == 0 &&
         ::pthread_join(thread, nullptr) == 0;
}

}  // namespace

TEST_CASE("a name that is slow to look up delays no other", "[net][names]") {
  Recorder server;
  Recorder slow;
  Recorder quick;
  Names names;
  names.resolver->add("quick.test", {"127.0.0.1"});
  names.resolver->add("silent.test", {"127.0.0.1"});
  World world(names.options());
  const auto port = world.serve(Lane::admin, server).port;

  world.dial({.host = "silent.test", .port = port}, Lane::admin, slow);
  world.dial({.host = "quick.test", .port = port}, Lane::admin, quick);

  CHECK(quick.wait_open());
  CHECK(slow.opened.empty());
  names.resolver->answer_all();
  CHECK(slow.wait_open());
}

TEST_CASE("dialers of one name share its look-up, and too many names are refused", "[net][names]") {
  Recorder waiting;
  Recorder refused;
  Names names;
  auto options = names.options();
  options.lookups = {.running_max = 1, .waiting_max = 1};
  World world(options);

  for (const char* host : {"silent1.test", "silent1.test", "silent2.test", "silent2.test"}) {
    world.dial({.host = host, .port = 1}, Lane::admin, waiting);
  }
  world.dial({.host = "silent3.test", .port = 1}, Lane::admin, refused);

  REQUIRE(refused.wait_closed());
  CHECK(refused.errors[0].code == Errc::overloaded);
  CHECK(waiting.closed.empty());
  names.resolver->answer_all();
  CHECK(waiting.wait([&] { return waiting.closed.size() == 4; }));
  CHECK(names.resolver->asked() == 2);
}

TEST_CASE("a name that waits and that nobody wants any more makes room for others",
          "[net][names]") {
  Recorder given_up;
  Recorder next;
  Names names;
  auto options = names.options();
  options.lookups = {.running_max = 1, .waiting_max = 1};
  World world(options);
  world.dial({.host = "silent1.test", .port = 1}, Lane::admin, given_up);
  const SessionId waits = world.dial({.host = "silent2.test", .port = 1}, Lane::admin, given_up);
  world.on_node([] {});  // Makes sure that the lookups have begun.

  world.close(waits);
  world.dial({.host = "silent3.test", .port = 1}, Lane::admin, next);
  names.resolver->answer_all();

  REQUIRE(next.wait_closed());
  // The name was looked up. A refused lookup would give another error.
  CHECK(next.errors[0].code == Errc::unreachable);
  CHECK(names.resolver->asked() == 2);
}

TEST_CASE("a runtime ends while a name is still being looked up", "[net][names]") {
  Recorder client;
  Names names;
  {
    World world(names.options());
    world.dial({.host = "silent.test", .port = 1}, Lane::admin, client);
    REQUIRE(eventually([&] { return names.resolver->asked() == 1; }));
  }
  CHECK(client.opened.empty());
}

TEST_CASE("without a thread for it a look-up fails as overloaded, and the program goes on",
          "[net][names]") {
  enum Outcome { good, not_limited, not_overloaded, not_open };
  const pid_t program = ::fork();
  if (program == 0) {
    // Does not use the test's assertions, because this process ends by itself.
    Recorder server;
    Recorder refused;
    Recorder client;
    Names names;
    names.resolver->add("one.test", {"127.0.0.1"});
    World world(names.options());
    const Endpoint endpoint{.host = "one.test", .port = world.serve(Lane::admin, server).port};
    // The limit does not hold for root.
    constexpr uid_t nobody = 65534;
    if (::getuid() == 0 && ::setresuid(nobody, nobody, nobody) != 0) ::_exit(not_limited);
    limit_threads(0);
    if (can_start_thread()) ::_exit(not_limited);

    world.dial(endpoint, Lane::admin, refused);
    if (!refused.wait_closed() || refused.errors[0].code != Errc::overloaded) {
      ::_exit(not_overloaded);
    }
    limit_threads(RLIM_INFINITY);
    world.dial(endpoint, Lane::admin, client);
    ::_exit(client.wait_open() ? good : not_open);
  }
  REQUIRE(program > 0);
  int status = 0;
  REQUIRE(::waitpid(program, &status, 0) == program);
  REQUIRE(WIFEXITED(status));
  if (WEXITSTATUS(status) == not_limited) {
    MARK_SKIPPED("the number of threads cannot be limited here");
    return;
  }
  CHECK(WEXITSTATUS(status) == good);
}

TEST_CASE("an address that does not answer keeps nobody from the next one", "[net][names]") {
  Recorder server;
  Recorder client;
  Names names;
  names.resolver->add("two.test", {"127.0.0.2", "127.0.0.1"});
  World world(names.options());
  const auto port = world.serve(Lane::admin, server).port;
  SilentListener silent({.host = "127.0.0.2", .port = port});

  world.dial({.host = "two.test", .port = port}, Lane::admin, client);

  REQUIRE(client.wait_open());
  CHECK(client.peers[0].host == "127.0.0.1");
}

TEST_CASE("the address that worked is tried first the next time", "[net][names]") {
  Recorder server;
  Recorder first;
  Recorder second;
  Names names;
  names.resolver->add("two.test", {"127.0.0.2", "127.0.0.1"});
  World world(names.options());
  const Endpoint endpoint{.host = "two.test", .port = world.serve(Lane::admin, server).port};
  world.dial(endpoint, Lane::admin, first);
  REQUIRE(first.wait_open());  // Nobody listens at the first address.
  world.on_node([&] {
    auto other = world.host.transport().listen({.host = "127.0.0.2", .port = endpoint.port});
    world.host.transport().serve(other.value(), Lane::admin, &server);
  });

  world.dial(endpoint, Lane::admin, second);

  REQUIRE(second.wait_open());
  CHECK(second.peers[0].host == "127.0.0.1");
}

TEST_CASE("an address where somebody else answers is tried last the next time", "[net][names]") {
  Recorder server;
  Recorder first;
  Recorder second;
  Names names;
  names.resolver->add("two.test", {"127.0.0.2", "127.0.0.1"});
  World world(names.options());
  const Endpoint endpoint{.host = "two.test", .port = world.serve(Lane::admin, server).port};
  world.on_node([&] {  // Serves no lane there, so the session is refused.
    world.host.transport().listen({.host = "127.0.0.2", .port = endpoint.port}).value();
  });
  world.dial(endpoint, Lane::admin, first);
  REQUIRE(first.wait_closed());

  world.dial(endpoint, Lane::admin, second);

  REQUIRE(second.wait_open());
  CHECK(second.peers[0].host == "127.0.0.1");
}

TEST_CASE("a host without any address that answers says which and why", "[net][names]") {
  Recorder client;
  Names names;
  names.resolver->add("two.test", {"127.0.0.2", "127.0.0.3"});
  World world(names.options());

  world.dial({.host = "two.test", .port = cluster::test::free_port()}, Lane::admin, client);

  REQUIRE(client.wait_closed());
  CHECK(client.errors[0].code == Errc::unreachable);
  CHECK(client.errors[0].context.find("two.test") != std::string::npos);
  CHECK(client.errors[0].context.find("refused") != std::string::npos);
}

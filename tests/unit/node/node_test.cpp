// Tests the node as a program embeds it: any runtime, one registry, its socket, and its shutdown.
#include "cluster/node.hpp"

#include <dirent.h>
#include <malloc.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "api/admin/client.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "cluster/recipes.hpp"
#include "cluster/text.hpp"
#include "node/admin_socket.hpp"
#include "tests/catch.hpp"
#include "tests/unit/sockets.hpp"
#include "tests/unit/thread_count.hpp"

using namespace cluster;
using Catch::Contains;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr Duration node_patience = seconds(60);
const KeyCallOptions patient{.call = {.timeout = node_patience}};

template <class T>
T got(Result<T> result) {
  if (!result) FAIL(result.error().message());
  return *std::move(result);
}
void done(const Result<void>& result) {
  if (!result) FAIL(result.error().message());
}

// Three copies of a program, each with its own runtime.
class Copies {
 public:
  static constexpr std::size_t count = 3;

  explicit Copies(std::size_t founders = count) {
    std::string path = std::filesystem::temp_directory_path() / "cluster-node-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    folder_ = path;
    for (std::size_t i = 0; i < founders; ++i) {
      peers_.push_back({NodeId(i + 1), {"127.0.0.1", test::free_port()}});
    }
  }
  ~Copies() {
    for (auto& node : nodes) node.reset();
    std::filesystem::remove_all(folder_);
  }

  NodeOptions options(std::size_t i) const {
    NodeOptions options{.directory = directory(i)};
    options.log.cluster = ClusterUid(7);
    options.log.self = peers_[i].id;
    options.log.members = peers_;
    options.log.election_timeout = seconds(1);
    return options;
  }
  void open(std::size_t i) { nodes[i].emplace(got(Node::open(runtimes[i], options(i)))); }
  void open_all() {
    for (std::size_t i = 0; i < peers_.size(); ++i) open(i);
  }
  const std::string& folder() const { return folder_; }
  std::string directory(std::size_t i) const { return folder_ + "/" + std::to_string(i + 1); }
  const Endpoint& endpoint(std::size_t i) const { return peers_[i].endpoint; }

  std::array<Runtime, count> runtimes{make(), make(), make()};
  std::array<std::optional<Node>, count> nodes;

 private:
  static Runtime make() { return Runtime::threads({.security = cluster::Insecure{}}); }

  std::string folder_;
  std::vector<Peer> peers_;
};

// Returns the allocated memory, or 0 if another allocator is used, as with sanitizers.
std::size_t memory_in_use() { return ::mallinfo2().uordblks; }

std::size_t entries_of(const char* path) {
  std::size_t count = 0;
  DIR* directory = ::opendir(path);
  while (::readdir(directory) != nullptr) ++count;
  ::closedir(directory);
  return count;
}

}  // namespace

TEST_CASE("a directory of a log, a registry or a node is refused as another", "[node]") {
  const Copies copies(1);
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  const LogOptions at = [&] {
    LogOptions options = copies.options(0).log;
    options.directory = copies.directory(0);
    return options;
  }();
  const std::array<std::function<Result<void>()>, 3> open{
      [&] {
        auto log = Log::open(runtime, at);
        return log ? Result<void>{} : std::move(log).error();
      },
      [&] {
        auto registry = Registry::open(runtime, {.log = at});
        return registry ? Result<void>{} : std::move(registry).error();
      },
      [&] {
        auto node = Node::open(runtime, copies.options(0));
        return node ? Result<void>{} : std::move(node).error();
      }};
  const std::array<std::string, 3> whose{"a Log's", "a Registry's", "a Node's"};
  const std::size_t made = GENERATE(0u, 1u, 2u);
  done(open[made]());
  for (std::size_t other = 0; other < 3; ++other) {
    const Result<void> opened = open[other]();
    if (other == made) {
      done(opened);
      continue;
    }
    REQUIRE_FALSE(opened);
    CHECK(opened.error().code == Errc::wrong_cluster);
    CHECK_THAT(opened.error().context, Contains("is " + whose[made] + ", not " + whose[other]));
  }
}

TEST_CASE("a join token is refused by what keeps other entries", "[node]") {
  const Copies copies(1);
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  LogOptions options = copies.options(0).log;
  options.directory = copies.directory(0);
  Registry registry = got(Registry::open(runtime, {.log = options}));
  const Endpoint newcomer{"127.0.0.1", test::free_port()};
  const JoinToken token = got(registry.log().add_member({.endpoint = newcomer}).get());
  auto joined = Node::open(runtime, {.directory = copies.directory(1),
                                     .listen = newcomer,
                                     .formation = Formation::join(to_string(token))});
  REQUIRE_FALSE(joined);
  CHECK_THAT(joined.error().context, Contains("is a Registry's, not a Node's"));
}

TEST_CASE("copies of a program share a registry, with continuations where each one delivers",
          "[node]") {
  Copies copies;
  copies.open_all();
  // The call waits until there is a leader.
  got(copies.nodes[0]->registry().put("config/limit", Bytes("8"), patient).get());

  std::promise<std::pair<std::string, bool>> told;
  copies.nodes[2]->registry().get("config/limit", patient).then([&](auto found) {
    const auto& delivery = copies.runtimes[2].host().delivery();
    const bool is_there = delivery->is_current() && !copies.runtimes[2].host().on_node_thread();
    told.set_value({found && *found ? std::string((**found).value.view()) : "", is_there});
  });
  CHECK(told.get_future().get() == std::pair<std::string, bool>{"8", true});
}

TEST_CASE("copies with one configuration find each other, and what is put before is kept",
          "[node][forming]") {
  Copies copies;
  std::vector<Endpoint> all;
  for (std::size_t i = 0; i < Copies::count; ++i) all.push_back(copies.endpoint(i));
  auto open = [&](std::size_t i) {
    copies.nodes[i].emplace(got(Node::open(
        copies.runtimes[i],
        {.directory = copies.directory(i),
         .listen = all[i],
         .formation = Formation::expect(3, Discovery::list(all), "sixteen bytes or more")})));
  };
  open(0);
  auto early = copies.nodes[0]->registry().put("early", Bytes("1"), patient);
  auto status = copies.nodes[0]->status();
  CHECK(status.state == NodeState::forming);
  CHECK_THAT(status.reason, Contains("1 of 3"));
  // A node may be closed and opened again while the cluster forms.
  open(1);
  copies.nodes[1]->close();
  open(1);
  open(2);
  got(early.get());
  CHECK(got(copies.nodes[2]->registry().get("early", patient).get()).has_value());

  // The same call works on the directory of a member.
  copies.nodes[1]->close();
  open(1);
  CHECK(got(copies.nodes[1]->wait_until_serving(node_patience).get()).voters == 3);
}

TEST_CASE("members that are started again without a formation still let others in",
          "[node][forming]") {
  Copies copies;
  std::vector<Endpoint> all;
  for (std::size_t i = 0; i < Copies::count; ++i) all.push_back(copies.endpoint(i));
  auto open = [&](std::size_t i, Formation formation) {
    copies.nodes[i].emplace(got(Node::open(
        copies.runtimes[i],
        {.directory = copies.directory(i), .listen = all[i], .formation = std::move(formation)})));
  };
  auto formation = [&] {
    return Formation::expect(2, Discovery::list(all), "sixteen bytes or more");
  };
  open(0, formation());
  open(1, formation());
  for (std::size_t i : {0, 1}) got(copies.nodes[i]->wait_until_serving(node_patience).get());
  for (std::size_t i : {0, 1}) {
    copies.nodes[i]->close();
    open(i, {});
  }
  open(2, formation());
  got(copies.nodes[2]->wait_until_serving(node_patience).get());
  CHECK(copies.nodes[2]->status().others.size() == 2);
}

TEST_CASE("a node ends while its discovery takes its time", "[node][forming]") {
  Copies copies(1);
  std::promise<void> asked, release;
  auto slow = [&]() -> Result<std::vector<Endpoint>> {
    asked.set_value();
    release.get_future().wait();
    return std::vector<Endpoint>{};
  };
  NodeOptions options{.directory = copies.directory(0), .listen = copies.endpoint(0)};
  options.formation = Formation::expect(2, Discovery::function(slow), "sixteen bytes or more");
  copies.nodes[0].emplace(got(Node::open(copies.runtimes[0], options)));
  asked.get_future().wait();
  copies.nodes[0].reset();
  copies.nodes[0].emplace(got(Node::open(copies.runtimes[0], copies.options(0))));
  release.set_value();
  got(copies.nodes[0]->wait_until_serving(node_patience).get());
}

TEST_CASE("a node that is alone on purpose forms at once, and nobody forms by accident",
          "[node][forming]") {
  Copies copies(1);
  NodeOptions options{.directory = copies.directory(0), .listen = copies.endpoint(0)};
  auto refused = Node::open(copies.runtimes[0], options);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::invalid_argument);
  options.formation = Formation::single();
  copies.nodes[0].emplace(got(Node::open(copies.runtimes[0], options)));
  got(copies.nodes[0]->registry().put("a", Bytes("1"), patient).get());
}

TEST_CASE("a node backs itself up, and keeps a bounded number of its own files",
          "[node][backups]") {
  namespace fs = std::filesystem;
  // Both cases run at once, because a node waits half a minute before its first backup.
  Copies usual(1), large(1);
  const auto folder = [](const Copies& copies) {
    return fs::path(copies.directory(0)) / "backups";
  };
  const auto old = [&](const Copies& copies, int day) {
    return folder(copies) / ("auto-0000000000000007-" + std::to_string(day) + ".backup");
  };
  const auto leave = [](const fs::path& path, std::chrono::hours age, std::uintmax_t size = 3) {
    std::ofstream(path) << "old";
    fs::resize_file(path, size);
    fs::last_write_time(path, fs::file_time_type::clock::now() - age);
  };
  const fs::path foreign = "mine.backup", draft = "auto-0000000000000007-0.backup.writing";
  for (const Copies* copies : {&usual, &large}) {
    fs::create_directories(folder(*copies));
    for (int day = 1; day <= 9; ++day) leave(old(*copies, day), std::chrono::days(day));
    leave(folder(*copies) / foreign, std::chrono::hours(1000));
    leave(folder(*copies) / draft, std::chrono::hours(1));
  }
  // The third file is as large as a tenth of the disk, without using any of it.
  leave(old(large, 3), std::chrono::days(3), fs::space(folder(large)).capacity / 10);

  usual.open(0);
  large.open(0);

  const auto end = std::chrono::steady_clock::now() + node_patience;
  for (const auto& [copies, kept] : {std::pair(&usual, 7), std::pair(&large, 2)}) {
    while (fs::exists(old(*copies, 9)) && std::chrono::steady_clock::now() < end)
      std::this_thread::sleep_for(milliseconds(20));  // poll
    for (int day = 1; day <= 9; ++day) CHECK(fs::exists(old(*copies, day)) == (day <= kept));
    CHECK(fs::exists(folder(*copies) / foreign));
    CHECK_FALSE(fs::exists(folder(*copies) / draft));
    CHECK(fs::status(folder(*copies)).permissions() == fs::perms::owner_all);
  }
}

TEST_CASE("a program that blocks where its continuations run holds up nobody else", "[node]") {
  Copies copies;
  copies.open_all();
  got(copies.nodes[1]->registry().put("a", Bytes("1"), patient).get());

  std::promise<void> blocked, release;
  copies.nodes[0]->registry().get("a", patient).then([&](auto) {
    blocked.set_value();
    release.get_future().wait();
  });
  blocked.get_future().wait();
  // Sends requests through the copy whose callbacks are blocked. It must answer others normally.
  Runtime outside = Runtime::threads({.security = cluster::Insecure{}});
  admin::Client client(outside.host(), {copies.endpoint(0)});
  CHECK(client.ask_at(copies.endpoint(0), wire::GetStatus{}, node_patience).get());
  CHECK(got(copies.nodes[2]->registry().get("a", patient).get()).has_value());
  release.set_value();
}

TEST_CASE("elections work on the node's registry, and its log may be looked at but not written",
          "[node]") {
  Copies copies(1);
  copies.open_all();
  Registry& registry = copies.nodes[0]->registry();
  got(copies.nodes[0]->wait_until_serving(node_patience).get());
  CHECK(registry.log().self() == NodeId(1));
  CHECK(registry.log().members().members.size() == 1);
  auto refused = registry.log().append(Bytes("mine")).get();
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::unsupported);
}

TEST_CASE("a node says what it waits for and what would help", "[node]") {
  Copies copies;
  copies.open(0);
  auto status = copies.nodes[0]->status();
  CHECK(status.state == NodeState::forming);
  CHECK_THAT(status.advice, Contains(to_string(copies.endpoint(1))));

  copies.open(1);
  copies.open(2);
  for (auto& node : copies.nodes) got(node->wait_until_serving(node_patience).get());
  CHECK(copies.nodes[0]->status().voters == 3);

  copies.nodes[1].reset();
  copies.nodes[2].reset();
  auto end = std::chrono::steady_clock::now() + node_patience;
  while (copies.nodes[0]->status().state != NodeState::no_quorum &&
         std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(milliseconds(20));  // poll
  }
  status = copies.nodes[0]->status();
  CHECK(status.state == NodeState::no_quorum);
  CHECK_THAT(status.reason, Contains("1 of 3 voters is up, and 2 are needed"));
  CHECK_THAT(status.advice,
             Contains("bring back any 1 of member 2 (" + to_string(copies.endpoint(1))));
}

TEST_CASE("a closed node opens again in the same process, and its old registry says closed",
          "[node]") {
  Copies copies(1);
  copies.open_all();
  Registry& registry = copies.nodes[0]->registry();
  got(registry.put("kept", Bytes("1"), patient).get());
  copies.nodes[0]->close();
  copies.nodes[0]->close();
  auto late = registry.get("kept").get();
  REQUIRE_FALSE(late);
  CHECK(late.error().code == Errc::closed);
  CHECK(registry.log().members().members.empty());
  CHECK(copies.nodes[0]->status().state == NodeState::closed);

  copies.open(0);
  CHECK(got(copies.nodes[0]->registry().get("kept", patient).get()).has_value());
}

TEST_CASE("who leaves hands leadership over and is no member any more", "[node]") {
  Copies copies;
  copies.open_all();
  for (auto& node : copies.nodes) got(node->wait_until_serving(node_patience).get());
  std::size_t leader = 0;
  while (!copies.nodes[leader]->status().leadership.is_self) leader = (leader + 1) % Copies::count;

  done(copies.nodes[leader]->leave({.timeout = node_patience}).get());
  CHECK(copies.nodes[leader]->status().state == NodeState::closed);
  copies.nodes[leader].reset();

  Node& other = *copies.nodes[(leader + 1) % Copies::count];
  got(other.registry().put("after", Bytes("1"), patient).get());
  CHECK(other.status().voters == 2);
}

TEST_CASE("a leader that closes has handed over", "[node]") {
  Copies copies;
  copies.open_all();
  for (auto& node : copies.nodes) got(node->wait_until_serving(node_patience).get());
  std::size_t leader = 0;
  while (!copies.nodes[leader]->status().leadership.is_self) leader = (leader + 1) % Copies::count;
  const NodeId closed = copies.nodes[leader]->status().leadership.leader;
  copies.nodes[leader]->close();
  const auto has_next = [&](std::size_t steps) {
    const NodeId now = copies.nodes[(leader + steps) % Copies::count]->status().leadership.leader;
    return now && now != closed;
  };
  CHECK((has_next(1) || has_next(2)));  // Without a handover, they would wait for about a second.
}

TEST_CASE("the only voter does not leave", "[node]") {
  Copies copies(1);
  copies.open_all();
  got(copies.nodes[0]->wait_until_serving(node_patience).get());
  auto left = copies.nodes[0]->leave().get();
  REQUIRE_FALSE(left);
  CHECK(left.error().code == Errc::invalid_argument);
  CHECK(copies.nodes[0]->status().state == NodeState::serving);
}

TEST_CASE("a learner leaves a cluster that has one voter", "[node]") {
  Copies copies(1);
  copies.open_all();
  Log& log = copies.nodes[0]->registry().log();
  const Endpoint endpoint{"127.0.0.1", test::free_port()};
  const JoinToken token =
      got(log.add_member({.endpoint = endpoint}, {.timeout = node_patience}).get());
  Node learner =
      got(Node::open(copies.runtimes[1], {.directory = copies.folder() + "/learner",
                                          .listen = endpoint,
                                          .formation = Formation::join(to_string(token))}));
  got(learner.wait_until_serving(node_patience).get());

  done(learner.leave({.timeout = node_patience}).get());

  CHECK(log.members().members.size() == 1);
}

TEST_CASE("the only voter leaves where a learner can take its vote", "[node][forming]") {
  Copies copies(2);
  auto open = [&](std::size_t i, Formation formation) {
    copies.nodes[i].emplace(
        got(Node::open(copies.runtimes[i], {.directory = copies.directory(i),
                                            .listen = copies.endpoint(i),
                                            .formation = std::move(formation)})));
    got(copies.nodes[i]->wait_until_serving(node_patience).get());
  };
  open(0, Formation::single());
  Log& log = copies.nodes[0]->registry().log();
  open(1, Formation::join(to_string(got(log.add_member({.endpoint = copies.endpoint(1)}).get()))));
  got(copies.nodes[1]->registry().put("a", Bytes("1"), patient).get());

  done(copies.nodes[0]->leave({.timeout = node_patience}).get());
  copies.nodes[0].reset();
  // The change of the leader may interrupt a request.
  got(until_answered([&] { return copies.nodes[1]->registry().put("b", Bytes("2"), patient); }));
  CHECK(copies.nodes[1]->status().voters == 1);
  CHECK(copies.nodes[1]->status().others.empty());
}

TEST_CASE("a node serves with its own agent, or without one that cannot register", "[node]") {
  const bool is_stranded = GENERATE(false, false, false, true);
  Copies copies(1);
  NodeOptions options = copies.options(0);
  options.service_addresses = "none";
  options.agent.emplace().supervisor = CLUSTER_TEST_SUPERVISOR;
  if (is_stranded) {
    options.agent->masters = {{"127.0.0.1", test::free_port()}};
    options.agent->register_timeout = milliseconds(300);
  }
  Node& node = copies.nodes[0].emplace(got(Node::open(copies.runtimes[0], options)));

  const NodeStatus status = got(node.wait_until_serving(node_patience).get());

  CHECK(status.agent.value().is_registered == !is_stranded);
}

TEST_CASE("a node's socket answers for the whole cluster", "[node][socket]") {
  Copies copies;
  copies.open_all();
  for (auto& node : copies.nodes) got(node->wait_until_serving(node_patience).get());
  // No security is needed, because the files' permissions protect the socket.
  Runtime tool = Runtime::threads();
  const Endpoint gate = unix_endpoint(node::socket_in(copies.directory(0)));
  admin::Client client(tool.host(), {gate}, gate);

  auto own = got(
      admin::expect<wire::NodeAnswer>(client.ask_at(gate, wire::GetNode{}, node_patience).get()));
  CHECK(own.status.state == NodeState::serving);
  CHECK(own.status.self == NodeId(1));
  // Requests go to the named master, and those that need the leader go there.
  for (std::size_t i = 0; i < Copies::count; ++i) {
    auto status = got(admin::expect<wire::MasterStatus>(
        client.ask_at(copies.endpoint(i), wire::GetStatus{}, node_patience).get()));
    CHECK(status.self == NodeId(i + 1));
  }
  CHECK(client.ask(wire::GetAgents{}, node_patience).get());
}

TEST_CASE("a fork of a program with a node is refused calls, may destroy it, and disturbs nobody",
          "[node][fork]") {
  Copies copies(1);
  copies.open_all();
  std::optional<Node>& node = copies.nodes[0];
  got(node->wait_until_serving(node_patience).get());
  std::optional<Work> work(got(node->open_work()));
  WorkHandlers handlers{.start = [](Piece piece) { piece.ready(); }, .stop = {}, .health = {}};
  std::optional<WorkKind> kind(got(work->provide("shard", {.count = 3}, handlers)));

  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(30);  // Ends a child that waits for threads that it does not have.
    int wrong = 0;
    auto is_refused = [&wrong](const auto& result) {
      if (result || result.error().code != Errc::unsupported) wrong += 1;
    };
    is_refused(node->registry().put("a", Bytes("1")).get());
    is_refused(node->wait_until_serving().get());
    is_refused(node->leave().get());
    is_refused(node->open_work());
    is_refused(work->leave().get());
    is_refused(Node::open(copies.runtimes[0], copies.options(0)));
    kind.reset();
    work.reset();
    node.reset();
    ::_exit(wrong);
  }
  REQUIRE(child > 0);
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == 0);
  got(node->registry().put("a", Bytes("1"), patient).get());
}

// Set CLUSTER_TEST_CYCLES=1000 for the full test.
TEST_CASE("nodes open and close again and again and leave nothing behind", "[node][cycles]") {
  const char* wanted = std::getenv("CLUSTER_TEST_CYCLES");
  const int cycles = wanted == nullptr ? 15 : std::atoi(wanted);
  Copies copies(1);
  auto open_and_close = [&] {
    Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
    auto node = got(Node::open(runtime, copies.options(0)));
    got(node.registry().put("cycle", Bytes("1"), patient).get());
  };
  // A thread keeps spare memory for operations until it ends, so each cycle runs on its own thread.
  auto cycle = [&] { std::thread(open_and_close).join(); };
  for (int i = 0; i < 5; ++i) cycle();
  const auto memory = memory_in_use();
  const auto descriptors = entries_of("/proc/self/fd");
  const auto threads = cluster::test::count_threads();
  for (int i = 0; i < cycles; ++i) cycle();
  CHECK(entries_of("/proc/self/fd") == descriptors);
  CHECK(cluster::test::threads_fall_to(threads));
  CHECK(memory_in_use() < memory + (64u << 10));
}

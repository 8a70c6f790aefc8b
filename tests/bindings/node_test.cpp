// Nodes, shared work and schedulers through the C API.
#include "tests/bindings/calls.hpp"

using namespace cluster::test;

namespace {

// Returns the fields of an event that the tests check, in one line.
std::string words_of(const cluster_event& event) {
  if (event.error != CLUSTER_OK) return "failed";
  std::string words;
  auto say = [&](const std::string& word) { words += (words.empty() ? "" : " ") + word; };
  if (event.item_size == 1) say({static_cast<const char*>(event.items), event.item_count});
  if (event.kind == CLUSTER_EVENT_NODE && event.error == CLUSTER_OK) {
    each<cluster_node_status>(event, [&](const cluster_node_status& node) {
      say("state " + std::to_string(node.state) + " leads " +
          std::to_string(node.flags == CLUSTER_FLAG_SELF) + " voters " +
          std::to_string(node.voters) + " agent " + (node.agent[0] != '\0' ? "yes" : "no"));
    });
  }
  if (event.kind >= CLUSTER_EVENT_PIECE_START && event.kind <= CLUSTER_EVENT_PIECE_HEALTH) {
    each<cluster_piece>(event, [&](const cluster_piece& piece) {
      say(piece.kind + std::string(" ") + std::to_string(piece.number));
    });
  }
  if (event.kind == CLUSTER_EVENT_OWNERS) {
    each<cluster_piece_owner>(event, [&](const cluster_piece_owner& owner) {
      say(std::to_string(owner.piece) + "@" + owner.address);
    });
  }
  if (event.kind == CLUSTER_EVENT_COPIES) {
    each<cluster_work_copy>(event, [&](const cluster_work_copy& copy) { say(copy.member); });
  }
  if (event.kind == CLUSTER_EVENT_OFFERS) {
    each<cluster_offer>(event, [&](const cluster_offer& offer) { say(offer.resources); });
  }
  if (event.kind == CLUSTER_EVENT_TASK) {
    each<cluster_task_update>(event, [&](const cluster_task_update& update) {
      say(update.task + std::string(" ") + std::to_string(update.state) + " exit " +
          std::to_string(update.exit_code));
    });
  }
  return words;
}

struct Said {
  cluster_event event;
  std::string words;
  std::uint64_t first_id = 0;  // The id of the first offer.
};

class Listener : public Host {
 public:
  // Returns the next matching event. Others are kept for later.
  template <class Wanted>
  Said await(Wanted wanted) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    for (std::size_t at = 0;; ++at) {
      while (at == said_.size()) {
        REQUIRE(std::chrono::steady_clock::now() < end);
        hear();
      }
      if (!wanted(said_[at])) continue;
      Said said = said_[at];
      said_.erase(said_.begin() + static_cast<std::ptrdiff_t>(at));
      return said;
    }
  }
  Said await_tag(std::uint64_t tag) {
    INFO("tag " << tag);
    return await([&](const Said& said) { return said.event.tag == tag; });
  }

 private:
  void hear() {
    cluster_event event;
    const int count = cluster_queue_next(queue, &event, sizeof event, 1, 1000);
    REQUIRE(count >= 0);
    if (count == 0) return;
    Said& said = said_.emplace_back(Said{event, words_of(event)});
    if (event.kind == CLUSTER_EVENT_OFFERS) {
      said.first_id = static_cast<const cluster_offer*>(event.items)->id;
    }
  }

  std::deque<Said> said_;
};

// A node that founds its own cluster.
struct OneNode {
  explicit OneNode(Listener& host_, const cluster_agent_options* agent = nullptr) : host(host_) {
    directory = (host.directory / "node").string();
    listen = "127.0.0.1:" + std::to_string(free_port());
    cluster_node_options options = CLUSTER_NODE_OPTIONS_INIT;
    options.directory = directory.c_str();
    options.listen = listen.c_str();
    options.founders = 1;
    options.agent = agent;
    const std::int32_t code = cluster_node_open(host.runtime, &options, &node);
    INFO(cluster_error_text());
    REQUIRE(code == CLUSTER_OK);
    registry = cluster_node_registry(node);
    REQUIRE(registry != nullptr);
  }
  ~OneNode() { cluster_node_close(node); }

  Listener& host;
  std::string directory;
  std::string listen;
  cluster_node* node = nullptr;
  cluster_registry* registry = nullptr;
};

}  // namespace

TEST_CASE("a node founds a cluster, serves its keys, and is there again", "[c]") {
  Listener host;
  {
    OneNode one(host);
    REQUIRE(cluster_node_wait(one.node, 0, 1) == CLUSTER_OK);
    const Said serving = host.await_tag(1);
    CHECK(serving.event.kind == CLUSTER_EVENT_NODE);
    CHECK(serving.words == "state 2 leads 1 voters 1 agent no");
    const std::string key = "key", value = "value";
    REQUIRE(cluster_registry_put(one.registry, slice(key), slice(value), 0, nullptr, 2) ==
            CLUSTER_OK);
    CHECK(host.await_tag(2).event.error == CLUSTER_OK);
    cluster_log_status status;
    status.size = sizeof status;
    REQUIRE(cluster_log_read_status(cluster_registry_log(one.registry), &status) == CLUSTER_OK);
    CHECK(status.is_leader == 1);
    char masters[64];
    CHECK(cluster_node_masters(one.node, masters, sizeof masters) == one.listen.size());
    CHECK(masters == one.listen);
    CHECK(cluster_node_metrics(one.node, nullptr, 0) > 1000);
    // The only voter cannot leave. The node continues.
    REQUIRE(cluster_node_leave(one.node, nullptr, 3) == CLUSTER_OK);
    CHECK(host.await_tag(3).event.error == CLUSTER_E_INVALID_ARGUMENT);
    // The registry belongs to the node, so this has no effect.
    cluster_registry_close(one.registry);
    REQUIRE(cluster_node_read_status(one.node, 4) == CLUSTER_OK);
    CHECK(host.await_tag(4).words == serving.words);
  }
  OneNode again(host);
  const std::string key = "key";
  REQUIRE(cluster_registry_get(again.registry, slice(key), nullptr, 5) == CLUSTER_OK);
  CHECK(host.await_tag(5).event.item_count == 1);
}

TEST_CASE("a node's options that make no sense are refused with what would be right", "[c]") {
  Listener host;
  const std::string directory = (host.directory / "node").string();
  cluster_node_options options = CLUSTER_NODE_OPTIONS_INIT;
  options.directory = directory.c_str();
  cluster_node* node = nullptr;
  auto refused = [&] {
    CHECK(cluster_node_open(host.runtime, &options, &node) == CLUSTER_E_INVALID_ARGUMENT);
    return std::string(cluster_error_text());
  };
  options.listen = "nowhere";
  CHECK_THAT(refused(), Catch::Contains("cluster_node_options.listen"));
  options.listen = "127.0.0.1:1";
  options.founders = 3;
  options.discovery = "file";
  CHECK_THAT(refused(), Catch::Contains("cluster_node_options.discovery"));
  options.join = "token";
  CHECK_THAT(refused(), Catch::Contains("found a cluster, or join one"));
}

TEST_CASE("copies share out pieces, hand them over, and know who has which", "[c]") {
  Listener host;
  OneNode one(host);
  cluster_work* first = nullptr;
  cluster_work* second = nullptr;
  cluster_work_options options = CLUSTER_WORK_OPTIONS_INIT;
  options.member = "first";
  options.address = "first:80";
  REQUIRE(cluster_work_open(one.registry, &options, &first) == CLUSTER_OK);
  cluster_work_spec spec = CLUSTER_WORK_SPEC_INIT;
  spec.count = 2;
  REQUIRE(cluster_work_provide(first, "shard", &spec, 10) == CLUSTER_OK);
  CHECK(cluster_work_provide(first, "shard", &spec, 10) == CLUSTER_E_ALREADY_EXISTS);
  std::string started;
  for (int i = 0; i < 2; ++i) {
    const Said start = host.await_tag(10);
    REQUIRE(start.event.kind == CLUSTER_EVENT_PIECE_START);
    started += start.words + ", ";
    REQUIRE(cluster_work_answer(first, start.event.a, CLUSTER_PIECE_READY, nullptr) == CLUSTER_OK);
  }
  CHECK(started == "shard 0, shard 1, ");

  options.member = "second";
  options.address = "second:80";
  REQUIRE(cluster_work_open(one.registry, &options, &second) == CLUSTER_OK);
  REQUIRE(cluster_work_provide(second, "shard", &spec, 20) == CLUSTER_OK);
  const Said stop = host.await_tag(10);
  REQUIRE(stop.event.kind == CLUSTER_EVENT_PIECE_STOP);
  REQUIRE(cluster_work_answer(first, stop.event.a, CLUSTER_PIECE_STOPPED, nullptr) == CLUSTER_OK);
  const Said moved = host.await_tag(20);
  CHECK(moved.words == stop.words);
  REQUIRE(cluster_work_answer(second, moved.event.a, CLUSTER_PIECE_READY, nullptr) == CLUSTER_OK);

  REQUIRE(cluster_work_watch(first, "shard", 11) == CLUSTER_OK);
  std::string seen = host.await_tag(11).words;
  while (seen.find("second:80") == std::string::npos) seen = host.await_tag(11).words;
  char texts[64];
  cluster_piece_owner owner;
  const std::uint32_t piece = stop.words.back() - '0';
  REQUIRE(cluster_work_owner_of(first, "shard", piece, &owner, texts, sizeof texts) == CLUSTER_OK);
  CHECK(std::string(owner.address) == "second:80");
  CHECK(std::string(owner.member) == "second");
  CHECK(owner.is_self == 0);
  CHECK(cluster_work_owner_of(first, "shard", piece, &owner, texts, 3) == CLUSTER_E_TOO_LARGE);
  CHECK(cluster_work_owner_of(first, "other", 0, &owner, texts, 3) == CLUSTER_E_NOT_FOUND);
  REQUIRE(cluster_work_copies(first, 12) == CLUSTER_OK);
  CHECK(host.await_tag(12).words == "first second");

  // Leaving hands the pieces over in order.
  REQUIRE(cluster_work_leave(second, nullptr, 21) == CLUSTER_OK);
  const Said left = host.await_tag(20);
  REQUIRE(left.event.kind == CLUSTER_EVENT_PIECE_STOP);
  REQUIRE(cluster_work_answer(second, left.event.a, CLUSTER_PIECE_STOPPED, nullptr) == CLUSTER_OK);
  const Said back = host.await_tag(10);
  REQUIRE(cluster_work_answer(first, back.event.a, CLUSTER_PIECE_READY, nullptr) == CLUSTER_OK);
  CHECK(host.await_tag(21).event.error == CLUSTER_OK);
  cluster_work_close(second);
  cluster_work_close(first);
}

#ifdef CLUSTER_TEST_SUPERVISOR
TEST_CASE("a scheduler runs a task on the agent of a node", "[c]") {
  Listener host;
  cluster_agent_options agent = CLUSTER_AGENT_OPTIONS_INIT;
  agent.supervisor = CLUSTER_TEST_SUPERVISOR;
  agent.resources = "cpus:2;mem:64";
  agent.no_cgroups = 1;
  OneNode one(host, &agent);
  cluster_scheduler_options options = CLUSTER_SCHEDULER_OPTIONS_INIT;
  options.masters = one.listen.c_str();
  options.name = "test";
  cluster_scheduler* scheduler = nullptr;
  REQUIRE(cluster_scheduler_open(host.runtime, &options, 1, &scheduler) == CLUSTER_OK);
  const Said subscribed = host.await_tag(1);
  CHECK(subscribed.event.kind == CLUSTER_EVENT_SUBSCRIBED);
  CHECK_FALSE(subscribed.words.empty());
  const Said offered =
      host.await([](const Said& said) { return said.event.kind == CLUSTER_EVENT_OFFERS; });
  CHECK(offered.words == "cpus:2;mem:64");
  char rest[32];
  CHECK(cluster_resources_take("cpus:2;mem:64", "cpus:1;mem:16", rest, sizeof rest) == CLUSTER_OK);
  CHECK(std::string(rest) == "cpus:1;mem:48");
  CHECK(cluster_resources_take("cpus:2", "mem:1", rest, sizeof rest) == CLUSTER_E_INSUFFICIENT);

  const cluster_pair code = {"CODE", "7"};
  cluster_task tasks[2] = {CLUSTER_TASK_INIT, CLUSTER_TASK_INIT};
  tasks[0].id = "one";
  tasks[0].shell = "exit $CODE";
  tasks[0].environment = &code;
  tasks[0].environment_count = 1;
  tasks[0].resources = "cpus:1;mem:16";
  const char* sleep[] = {"sleep", "1000"};
  tasks[1].id = "two";
  tasks[1].arguments = sleep;
  tasks[1].argument_count = 2;
  tasks[1].resources = "cpus:1;mem:16";
  REQUIRE(cluster_scheduler_accept(scheduler, &offered.first_id, 1, tasks, 2, 1000) == CLUSTER_OK);
  auto hear = [&](const std::string& words) {
    INFO(words);
    host.await([&](const Said& said) { return said.words == words; });
  };
  hear("one 3 exit 7");
  hear("two 1 exit -1");
  REQUIRE(cluster_scheduler_kill(scheduler, "two") == CLUSTER_OK);
  hear("two 4 exit -1");
  // A task that the host runs for itself.
  tasks[0].id = "mine";
  REQUIRE(cluster_node_launch(one.node, &tasks[0], 1, 3) == CLUSTER_OK);
  hear("mine 3 exit 7");
  tasks[0].id = "not mine!";
  REQUIRE(cluster_node_launch(one.node, &tasks[0], 1, 4) == CLUSTER_OK);
  CHECK(host.await_tag(4).event.error == CLUSTER_E_INVALID_ARGUMENT);
  tasks[1].id = "long";
  REQUIRE(cluster_node_launch(one.node, &tasks[1], 1, 3) == CLUSTER_OK);
  hear("long 1 exit -1");
  REQUIRE(cluster_node_kill(one.node, "long", 0) == CLUSTER_OK);
  hear("long 4 exit -1");
  REQUIRE(cluster_scheduler_stop(scheduler, 1, 2) == CLUSTER_OK);
  CHECK(host.await_tag(2).event.error == CLUSTER_OK);
  cluster_scheduler_close(scheduler);
}
#endif

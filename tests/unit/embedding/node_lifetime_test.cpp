// Tests the destruction of nodes, registries and clients in unusual orders and processes.
#include <sys/wait.h>
#include <unistd.h>

#include <vector>

#include "cluster/client.hpp"
#include "cluster/events.hpp"
#include "cluster/node.hpp"
#include "cluster/recipes.hpp"
#include "cluster/scheduler.hpp"
#include "tests/unit/embedding/fixtures.hpp"

namespace cluster::embedding_test {
namespace {

struct NodeWithClients {
  explicit NodeWithClients(const LogOptions& place) {
    const std::vector<Endpoint> masters{place.members.front().endpoint};
    node = share(Node::open(*runtime, {.directory = place.directory,
                                       .listen = masters.front(),
                                       .formation = Formation::single()}));
    REQUIRE(node->wait_until_serving(patient.timeout).get());
    client = share(Client::connect(*runtime, {.masters = masters}));
    own_client = std::make_shared<Client>(node->client());
    keys = share(Registry::connect(*runtime, {.members = masters}));
    lock = share(Lock::acquire(node->registry(), "lock").get());
    watch = share(node->registry().watch(KeyRange::prefix("a")));
    work = share(node->open_work());
    events = share(EventStream::open(*runtime, {.masters = masters}));
    scheduler = Scheduler::start(*runtime, {.masters = masters, .name = "test"}, {}).value();
  }

  std::vector<std::shared_ptr<void>> take_all() {
    return {std::move(runtime), std::move(node),   std::move(client),    std::move(own_client),
            std::move(keys),    std::move(events), std::move(scheduler), std::move(lock),
            std::move(watch),   std::move(work)};
  }

  std::shared_ptr<Runtime> runtime = start_runtime();
  std::shared_ptr<Node> node;
  std::shared_ptr<Client> client, own_client;
  std::shared_ptr<Registry> keys;
  std::shared_ptr<Lock> lock;
  std::shared_ptr<Registry::Watch> watch;
  std::shared_ptr<Work> work;
  std::shared_ptr<EventStream> events;
  std::shared_ptr<Scheduler> scheduler;
};

}  // namespace

TEST_CASE("a node and each of its clients may be the last to end", "[embedding]") {
  const auto last = GENERATE(range<std::size_t>(0, 8));
  CAPTURE(last);
  testing::LocalCluster place(1);
  const auto threads = count_threads();
  NodeWithClients all(place.log_options(0));
  const auto status = all.client->monitoring_api().status();
  const auto value = all.keys->get("a");
  const auto changes = all.watch->next();

  auto objects = all.take_all();
  objects.push_back(objects[last]);
  for (auto& object : objects) object.reset();

  REQUIRE(threads_fall_to(threads));
  CHECK((status.is_done() && value.is_done() && changes.is_done()));
}

TEST_CASE("a registry works after its runtime is destroyed", "[embedding]") {
  testing::LocalCluster place(1);
  auto registry = share(Registry::open(*start_runtime(), {.log = place.log_options(0)}));
  const auto lock = share(Lock::acquire(*registry, "lock").get());

  registry.reset();

  CHECK(fails_with(lock->release().get(), Errc::closed));
}

TEST_CASE("a member keeper may outlive its log", "[embedding]") {
  testing::LocalCluster place(1);
  auto log = share(Log::open(place.runtime(0), place.log_options(0)));
  const auto keeper = share(MemberKeeper::start(place.runtime(0), *log));

  log.reset();

  CHECK_FALSE(keeper->status().is_member);
  CHECK(fails_with(keeper->leave().get(), Errc::closed));
}

TEST_CASE("a forked child gets errors from a node and its clients", "[embedding]") {
  testing::LocalCluster place(1);
  NodeWithClients all(place.log_options(0));

  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    auto expect_refusal = [call = 0](const auto& result) mutable {
      ++call;
      if (!fails_with(result, Errc::unsupported)) ::_exit(call);
    };
    expect_refusal(all.node->leave().get());
    expect_refusal(all.client->monitoring_api().status().get());
    expect_refusal(all.keys->open_session(patient.timeout).get());
    expect_refusal(all.watch->next().get());
    expect_refusal(all.events->next().get());
    expect_refusal(all.scheduler->explain().get());
    expect_refusal(all.scheduler->stop().get());
    expect_refusal(Agent::start(*all.runtime, {}));
    all.take_all();
    ::_exit(0);
  }

  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CAPTURE(WEXITSTATUS(status));
  CHECK(status == 0);
  CHECK(all.client->with(patient).monitoring_api().status().get());
}

}  // namespace cluster::embedding_test

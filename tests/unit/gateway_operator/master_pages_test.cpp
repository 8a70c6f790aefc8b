// Tests what masters tell tools about the cluster, in the old JSON and in messages.
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/master_messages.hpp"
#include "adapters/operator_api/master/master_metrics.hpp"
#include "adapters/operator_api/master/old_pages.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "node/gateway/agent_address.hpp"
#include "tests/unit/gateway_operator/json_tree.hpp"
#include "tests/unit/operator/tool_world.hpp"
#include "tests/unit/registry/world.hpp"

namespace cluster::gateway::test {
namespace {

using operators::test::ToolWorld;
using namespace std::chrono_literals;

// A cluster with a task "t" of the framework "f" on the agent "a".
class Served : public ToolWorld {
 public:
  Served() {
    begun.agent = agent("a", "cpus:4;mem:1000;ports:[31000-32000]");
    begun.framework = framework();
    launch(master::test::task_spec("t"));
  }

  operators::View view() {
    operators::View now{.state = state.view(), .live = core->view(at)};
    return now;
  }
  JsonTree page(std::string (*make)(const ClusterIndex&, const Parameters&),
                const Parameters& parameters = {}) {
    const operators::View now = view();
    return JsonTree(make(ClusterIndex(now), parameters));
  }
  // The framework launches another task.
  void launch(const TaskSpec& spec) {
    accept(begun.framework, offers(begun.framework).at(0).id, {spec});
    apply_all();
  }

  Running begun;
  const MasterFacts master{.id = "m1", .http = {"10.0.0.1", 5050}, .hostname = "one"};
};

// A task as the gateway stores it for a framework of Mesos.
TaskSpec mesos_task(const std::string& id) {
  mesos::TaskInfo info;
  info.set_name("web");
  info.mutable_task_id()->set_value(id);
  info.mutable_agent_id()->set_value("a");
  info.mutable_executor()->mutable_executor_id()->set_value("runner");
  info.mutable_discovery()->set_visibility(mesos::DiscoveryInfo::CLUSTER);
  mesos::Label& label = *info.mutable_labels()->add_labels();
  label.set_key("team");
  TaskSpec spec = master::test::task_spec(mesos::to_cluster_id(id), "cpus:1;ports:[31000-31001]");
  spec.data = Bytes(info.SerializeAsString());
  return spec;
}

}  // namespace

TEST_CASE("/state has the members that existing tools read", "[gateway][operator]") {
  Served world;
  world.update(world.begun.agent, TaskState::running, 2);
  const operators::View view = world.view();
  const JsonTree state(state_page(ClusterIndex(view), world.master));
  CHECK(state["id"].text() == "m1");
  CHECK(state["pid"].text() == "master@10.0.0.1:5050");
  CHECK(state["leader"].text() == "master@10.0.0.1:5050");
  CHECK(state["version"].text() == "1.11.0");
  CHECK(state["activated_slaves"].number() == 1);

  const JsonTree agent = state["slaves"][0];
  CHECK(agent["id"].text() == "a");
  CHECK(agent["pid"].text() == "slave(1)@127.0.0.1:0");
  CHECK(agent["resources"]["cpus"].number() == 4);
  CHECK(agent["resources"]["gpus"].number() == 0);
  CHECK(agent["used_resources"]["cpus"].number() == 1);
  CHECK(agent["active"].truth());

  const JsonTree framework = state["frameworks"][0];
  CHECK(framework["id"].text() == "f");
  CHECK(framework["active"].truth());
  CHECK(framework["completed_tasks"].size() == 0);
  const JsonTree task = framework["tasks"][0];
  CHECK(task["id"].text() == "t");
  CHECK(task["framework_id"].text() == "f");
  CHECK(task["slave_id"].text() == "a");
  CHECK(task["state"].text() == "TASK_RUNNING");
  const JsonTree status = task["statuses"][task["statuses"].size() - 1];
  CHECK(status["state"].text() == "TASK_RUNNING");
  CHECK(status["container_status"]["network_infos"][0]["ip_addresses"][0]["ip_address"].text() ==
        "127.0.0.1");
}

TEST_CASE("a task of Mesos is shown as its framework described it", "[gateway][operator]") {
  Served world;
  world.launch(mesos_task("web:1"));
  const JsonTree tasks = world.page(tasks_page, {{"task_id", "web:1"}})["tasks"];
  REQUIRE(tasks.size() == 1);
  CHECK(tasks[0]["id"].text() == "web:1");
  CHECK(tasks[0]["executor_id"].text() == "runner");
  CHECK(tasks[0]["resources"]["ports"].text() == "[31000-31001]");
  CHECK(tasks[0]["labels"][0]["key"].text() == "team");
  CHECK(tasks[0]["discovery"]["visibility"].text() == "CLUSTER");
}

TEST_CASE("an executor is no task", "[gateway][operator]") {
  Served world;
  mesos::executor::Event::Subscribed subscribed;
  subscribed.mutable_executor_info()->mutable_executor_id()->set_value("runner");
  TaskSpec spec = master::test::task_spec(mesos::executor_task_id("runner", "1"));
  spec.settings.is_executor = true;
  spec.data = Bytes(subscribed.SerializePartialAsString());
  const Submitted submitted = read_submitted({FrameworkId("f"), spec.id}, wire::encode(spec));
  REQUIRE(submitted.executor);
  CHECK(submitted.executor->executor_info().executor_id().value() == "runner");
  CHECK_FALSE(submitted.task.has_task_id());
}

TEST_CASE("tasks are listed in pages, the latest first", "[gateway][operator]") {
  Served world;
  for (const char* id : {"t2", "t3"}) {
    world.advance(1s);
    world.launch(master::test::task_spec(id));
  }
  const auto ids = [&](const Parameters& parameters) {
    std::string all;
    const JsonTree tasks = world.page(tasks_page, parameters)["tasks"];
    for (int i = 0; i < tasks.size(); ++i) all += tasks[i]["id"].text() + " ";
    return all;
  };
  CHECK(ids({}) == "t3 t2 t ");
  CHECK(ids({{"order", "asc"}}) == "t t2 t3 ");
  CHECK(ids({{"limit", "1"}, {"offset", "1"}}) == "t2 ");
  CHECK(ids({{"offset", "9"}}).empty());
  CHECK(ids({{"framework_id", "other"}}).empty());
}

TEST_CASE("a summary has numbers instead of tasks", "[gateway][operator]") {
  Served world;
  const operators::View view = world.view();
  const JsonTree summary(summary_page(ClusterIndex(view), world.master));
  CHECK(summary["slaves"][0]["TASK_STAGING"].number() == 1);
  CHECK(summary["slaves"][0]["framework_ids"][0].text() == "f");
  CHECK(summary["frameworks"][0]["TASK_STAGING"].number() == 1);
  CHECK(summary["frameworks"][0]["slave_ids"][0].text() == "a");
  CHECK_FALSE(summary["frameworks"][0].has("tasks"));
}

TEST_CASE("a removed framework is completed, and so are its tasks", "[gateway][operator]") {
  Served world;
  world.update(world.begun.agent, TaskState::finished, 3);
  world.apply_all();
  world.scheduler_says(world.begun.framework, wire::Teardown{});
  world.apply_all();
  const JsonTree page = world.page(frameworks_page);
  CHECK(page["frameworks"].size() == 0);
  REQUIRE(page["completed_frameworks"].size() == 1);
  CHECK(page["completed_frameworks"][0]["id"].text() == "f");

  const operators::View view = world.view();
  MasterResponse::GetState state;
  write(ClusterIndex(view), state);
  CHECK(state.get_frameworks().frameworks().empty());
  CHECK(state.get_frameworks().completed_frameworks_size() == 1);
  CHECK(state.get_tasks().tasks().empty());
  REQUIRE(state.get_tasks().completed_tasks_size() == 1);
  CHECK(state.get_tasks().completed_tasks(0).state() == mesos::TASK_FINISHED);
}

TEST_CASE("messages have what the old pages have", "[gateway][operator]") {
  Served world;
  const operators::View view = world.view();
  MasterResponse::GetState state;
  write(ClusterIndex(view), state);
  CHECK(state.IsInitialized());
  REQUIRE(state.get_tasks().tasks_size() == 1);
  const mesos::Task& task = state.get_tasks().tasks(0);
  CHECK(task.task_id().value() == "t");
  CHECK(task.state() == mesos::TASK_STAGING);
  CHECK(task.resources_size() == 2);
  REQUIRE(state.get_agents().agents_size() == 1);
  const auto& agent = state.get_agents().agents(0);
  CHECK(agent.active());
  CHECK(agent.agent_info().port() == 0);
  CHECK(agent.allocated_resources_size() == 2);
  CHECK(state.get_frameworks().frameworks(0).framework_info().name() == "test");
}

TEST_CASE("metrics have the names that monitoring reads", "[gateway][operator]") {
  Served world;
  const operators::View view = world.view();
  const ClusterIndex cluster(view);
  const Metrics own = {{.name = "cluster_log_peer_lag{peer=\"2\"}", .value = 3}};
  const JsonTree page(metrics_page(master_metrics(&cluster, world.master, own, world.at.wall)));
  CHECK(page["master/elected"].number() == 1);
  CHECK(page["master/cpus_total"].number() == 4);
  CHECK(page["master/cpus_percent"].number() == 0.25);
  CHECK(page["master/tasks_staging"].number() == 1);
  CHECK(page["master/slaves_active"].number() == 1);
  CHECK(page["master/frameworks_active"].number() == 1);
  CHECK(page["cluster_log_peer_lag{peer=\"2\"}"].number() == 3);
  CHECK(master_metrics(nullptr, world.master, {}, {}).at("master/elected") == 0);
}

TEST_CASE("an agent tells where it serves HTTP", "[gateway][operator]") {
  AgentRecord agent{.endpoint = {"10.0.0.7", 6000}};
  CHECK(agent_pid(agent) == "slave(1)@10.0.0.7:0");
  agent.attributes = {{"http", "10.0.0.7:15051"}, {"level", "3"}, {"rack", "a7"}};
  CHECK(agent_pid(agent) == "slave(1)@10.0.0.7:15051");
  mesos::AgentInfo info;
  write(agent, info);
  REQUIRE(info.attributes_size() == 2);
  CHECK(info.attributes(0).scalar().value() == 3);
  CHECK(info.attributes(1).text().value() == "a7");
}

TEST_CASE("clients get the name by which an agent's machine is reached", "[gateway][operator]") {
  AgentRecord agent{.hostname = "agent-3"};
  CHECK(reachable_hostname(agent) == "agent-3");
  agent.attributes = {{"hostname", "node7.example"}, {"rack", "a7"}};
  mesos::AgentInfo info;
  write(agent, info);
  CHECK(info.hostname() == "node7.example");
  CHECK(info.attributes_size() == 1);
}

TEST_CASE("a framework keeps the ended tasks of a role that the cluster has forgotten",
          "[gateway][operator]") {
  cluster::test::World world(RegistryLimits{.removed_frameworks_kept = 0});
  const std::string role = mesos::role_framework_id("f", "web");
  const TaskKey task{FrameworkId(role), TaskId("t")};
  world.apply(RegisterFramework{{.id = task.framework, .name = "test", .role = "web"}});
  world.apply(cluster::test::launch(task, "a1"));
  world.apply(cluster::test::end_of(task, TaskState::finished));
  world.apply(RemoveFramework{task.framework, cluster::test::wall(4)});
  REQUIRE(world.state.find(task.framework) == nullptr);

  const operators::View view{.state = world.state.view()};
  const ClusterIndex cluster(view);
  REQUIRE(cluster.frameworks().size() == 1);
  CHECK(cluster.frameworks()[0].completed.size() == 1);
}

}  // namespace cluster::gateway::test

// Tests agents that lack modules, also on the directories of complete agents.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>
#include <mutex>

#include "agentlib/agent_parts.hpp"
#include "agentlib/complete_agent.hpp"
#include "agentlib/core.hpp"
#include "agentlib/images/module.hpp"
#include "agentlib/lmdb_checkpoint.hpp"
#include "agentlib/network/module.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/storage/unmanaged_volumes.hpp"
#include "agentlib/storage/volume_record.hpp"
#include "agentlib/volumes/module.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/spec_codec.hpp"
#include "api/wire/volume_messages.hpp"
#include "base/task/task_needs.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

std::string lacks(const std::string& feature, const std::string& who = "this agent") {
  return who + " lacks the feature \"" + feature + "\" (library cluster::node_" + feature + ")";
}

template <class T>
std::string refusal_of(const Result<T>& result) {
  return !result && result.error().code == Errc::unsupported ? result.error().context : "";
}

// Records log lines and what happens to tasks.
class Events final : public LogSink, public LaunchObserver {
 public:
  void write(const LogLine& line) override { add(to_text(line)); }
  void on_task_started(const TaskKey&) override {}
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override {
    add(key.task.value() + " ended: " + end.message);
  }
  void add(std::string event) {
    const std::lock_guard lock(mutex_);
    events_.push_back(std::move(event));
  }
  auto count(const std::string& part) {
    const std::lock_guard lock(mutex_);
    return std::ranges::count_if(
        events_, [&](const std::string& one) { return one.find(part) != std::string::npos; });
  }
  bool await(const std::string& part) {
    return eventually([&] { return count(part) > 0; });
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> events_;
};

struct World {
  void start(const AgentModules& modules) {
    agent.reset();
    auto started = AgentParts::start(runtime, options, modules);
    REQUIRE(started);
    agent = std::make_unique<Agent>(*std::move(started));
    agent->on_task([this](const TaskStatus& status) {
      events.add(status.task.value() + " " + std::string(to_string(status.state)));
      if (is_terminal(status.state)) events.add("stopped: " + status.message);
    });
  }
  CoreOptions reported() {
    CoreOptions result;
    runtime::run_on_node(runtime.host(), [&] { result = AgentParts::core(*agent).options(); });
    return result;
  }
  Result<wire::AdminBody> ask(const wire::AdminBody& request) {
    const auto response = std::make_shared<std::promise<wire::AdminBody>>();
    auto future = response->get_future();
    runtime::run_on_node(runtime.host(), [&] {
      AgentParts::ask(*agent, request,
                      [response](wire::AdminBody body) { response->set_value(std::move(body)); });
    });
    wire::AdminBody body = future.get();
    if (const auto* failure = body.get_if<wire::Failure>()) return failure->error;
    return body;
  }
  std::string path(const std::string& name) const { return directory.path() + "/" + name; }
  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(path(name)).parent_path());
    std::ofstream(path(name)) << text;
  }

  TestDirectory directory;
  Events events;
  Runtime runtime = Runtime::threads({.security = Insecure{}, .log_sink = &events});
  AgentOptions options{
      .directory = directory.path(), .supervisor = CLUSTER_TEST_SUPERVISOR, .cgroups = false};
  std::unique_ptr<Agent> agent;
};

}  // namespace

TEST_CASE("an agent reports the needs of exactly its missing modules", "[agentlib][modules]") {
  const std::string added = GENERATE("none", "images", "volumes", "network");
  AgentModules modules;
  if (added == "images") add_images(modules);
  if (added == "volumes") add_volumes(modules);
  if (added == "network") add_network(modules);
  World world;
  world.start(modules);

  const std::map<std::string, std::string> features{{"image", "images"},
                                                    {"image.built", "images"},
                                                    {"image.digests", "images"},
                                                    {"volumes.csi", "volumes"},
                                                    {"allow_from", "network"},
                                                    {"network.cluster", "network"},
                                                    {"network.address", "network"},
                                                    {"network.internal", "network"},
                                                    {"network.names", "network"}};
  for (const auto& [need, feature] : features) {
    INFO(need << " with " << added);
    CHECK(unmet_need({need}, world.reported().features).ends_with(lacks(feature)) ==
          (feature != added));
  }
  REQUIRE(world.agent->launch(shell_task("plain", "true")).get());
  CHECK(world.events.await("plain finished"));
}

TEST_CASE("the core refuses the tasks and requests of modules", "[agentlib][modules]") {
  World world;
  world.start({});
  const std::string self = "agent " + world.agent->id().value();
  TaskSpec task = shell_task("one", "true");
  task.settings.image = "oci:" + world.path("image");

  CHECK(refusal_of(world.agent->launch(task).get()).ends_with(lacks("images")));
  CHECK(refusal_of(world.ask(wire::ResolveImage{})) == lacks("images"));
  CHECK(refusal_of(world.ask(wire::ReadImageBlob{})) == lacks("images"));
  CHECK(refusal_of(world.ask(wire::StartVolumeOperation{})) == lacks("volumes", self));
  CHECK(refusal_of(world.ask(wire::ChangeVolume{})) == lacks("volumes", self));
  CHECK(refusal_of(world.ask(wire::GetNames{})) == lacks("network"));
}

TEST_CASE("the core refuses the options of modules", "[agentlib][modules]") {
  const std::string feature = GENERATE("images", "volumes", "network");
  World world;
  if (feature == "images") world.options.image_bytes_max = 1;
  if (feature == "volumes") world.options.csi_plugins = {world.path("plugin.sock")};
  if (feature == "network") world.options.network.site = "east";

  CHECK(refusal_of(AgentParts::start(world.runtime, world.options, {}))
            .ends_with(" is set, but " + lacks(feature)));
}

TEST_CASE("a task outlives a change of its agent's modules", "[agentlib][modules]") {
  const bool begins_complete = GENERATE(true, false);
  World world;
  world.start(begins_complete ? all_agent_modules() : AgentModules());
  const TaskSpec task =
      shell_task("long", "echo once; timeout 60 sh -c 'until [ -e go ]; do sleep 0.02; done'");
  REQUIRE(world.agent->launch(task).get());
  REQUIRE(world.events.await("long running"));

  world.start(begins_complete ? AgentModules() : all_agent_modules());
  const std::string sandbox = world.agent->sandbox_of(task.id);
  std::ofstream(sandbox + "/go").close();

  CHECK(world.events.await("long finished"));
  CHECK(contents_of(sandbox + "/stdout") == "once\n");
  CHECK(world.events.count("cluster::node_") == 0);
}

TEST_CASE("the core keeps and reports the data of modules", "[agentlib][modules]") {
  World world;
  const std::vector<std::string> files{"images/layers/a/root/file", "built-images/blobs/sha256/a",
                                       "volumes/backups,/data/id/1/file", "volumes/data/file",
                                       "network/subnet"};
  for (const std::string& file : files) world.write(file, "kept");
  world.write("csi/far/record", encode(VolumeRecord{.driver = "disks", .id = "7"}));

  world.start({});

  CHECK(refusal_of(world.ask(wire::RemoveVolume{"far"})) == lacks("volumes"));
  CHECK(world.ask(wire::GetVolumes{})->get<wire::VolumeRows>().rows.size() == 2);
  const VolumeReport lean = *parse_volume_report(world.reported().volumes);
  CHECK(lean.copies.contains("far"));
  CHECK_FALSE(lean.lists_backups);
  CHECK_FALSE(lean.stores_backups);
  world.agent.reset();
  for (const std::string& file : files) CHECK(contents_of(world.path(file)) == "kept");
  for (const std::string feature : {"images", "volumes", "network"})
    CHECK(world.events.count("cluster::node_" + feature) == 1);

  world.start(all_agent_modules());
  const VolumeReport complete = *parse_volume_report(world.reported().volumes);
  CHECK(complete.copies == lean.copies);
  CHECK(complete.backups.size() == 1);
}

TEST_CASE("the core completes an interrupted restore before a task starts", "[agentlib][modules]") {
  World world;
  world.write("volumes/data/file", "old");
  world.write("volumes/switching,1/data/file", "restored");
  TaskSpec task = shell_task("reader", "cat data/file");
  task.settings.volumes = {{.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};

  world.start({});
  REQUIRE(world.agent->launch(task).get());

  REQUIRE(world.events.await("reader finished"));
  CHECK(contents_of(world.agent->sandbox_of(task.id) + "/stdout") == "restored");
}

TEST_CASE("the core starts no inherited task that needs a module", "[agentlib][modules]") {
  World world;
  world.write("csi/far/record",
              encode(VolumeRecord{.driver = "disks", .step = AttachStep::published}));
  TaskSpec guarded = shell_task("guarded", "true");
  guarded.settings.allow_from = {"web"};
  TaskSpec attached = shell_task("attached", "true");
  attached.settings.volumes = {{.kind = VolumeKind::persistent,
                                .source = "far",
                                .target = "/far",
                                .csi = {.driver = "disks"}}};
  std::vector<TaskRow> known;
  for (const TaskSpec& task : {guarded, attached})
    known.push_back({.key = key_of(task.id.value()), .spec = wire::encode(task)});

  runtime::Host& host = world.runtime.host();
  std::unique_ptr<Launcher> launcher;
  runtime::run_on_node(host, [&] {
    launcher = std::make_unique<ProcessLauncher>(
        host, ProcessLauncherOptions{.directory = world.directory.path(),
                                     .supervisor = CLUSTER_TEST_SUPERVISOR});
    launcher = open_unmanaged_volumes(world.directory.path())->wrap(host, std::move(launcher));
    launcher->start(world.events, known);
  });

  CHECK(world.events.await("guarded ended: " + lacks("network")));
  CHECK(world.events.await("cannot end before its external volume is released"));
  CHECK(world.events.count("attached ended") == 0);
  runtime::run_on_node(host, [&] { launcher.reset(); });
}

TEST_CASE("the core stops an inherited task that it cannot keep isolated", "[agentlib][modules]") {
  World world;
  world.start({});
  TaskSpec task = shell_task("guarded", "timeout 100 tail -f /dev/null");
  REQUIRE(world.agent->launch(task).get());
  REQUIRE(world.events.await("guarded running"));
  world.agent.reset();
  SECTION("on the task network") { task.settings.network.mode = NetworkMode::cluster; }
  SECTION("with allow_from") { task.settings.allow_from = {"web"}; }
  {  // A real launch with these settings would change the machine's firewall.
    const auto opened = open_lmdb_checkpoint(world.directory.path(), {}).value();
    TaskRow row = opened.saved.tasks.at(0);
    row.spec = wire::encode(task);
    REQUIRE(opened.checkpoint->commit({RemoveTask{row.key}, PutTask{row}}));
  }

  world.start({});

  CHECK(world.events.await("stopped: " + lacks("network")));
}

// Measures what clients of Mesos' HTTP APIs cost a master, and how fast they hear of changes.
//
//   gateway_bench [--idle 5000] [--launches 5000] [--subscribers 1000] [--seconds 15]
//                 [--agents 5000] [--tasks 50000] [--supervisor PATH] [--dir DIR]
//
// The master is a process of its own, whose processor time is measured. The agent and its tasks
// exist only in this process. Prints one JSON line for each figure:
//
//   gateway_events  the time from a change to its arrival at subscribers of the operator API, at
//                   several rates
//   gateway_idle    the master's share of a processor while many schedulers are subscribed
//   gateway_launch  the master's processor time for a task from its launch to its acknowledged end:
//                   native protocol, protobuf, JSON; also for frameworks that wait for each
//                   response
//   gateway_state   see bench/gateway/state_cost.hpp
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "bench/gateway/http_client.hpp"
#include "bench/gateway/state_cost.hpp"
#include "bench/gateway/subscribers.hpp"
#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "bench/run_directory.hpp"
#include "cluster/agent.hpp"
#include "cluster/gateway.hpp"
#include "cluster/node.hpp"
#include "cluster/scheduler.hpp"
#include "schema/mesos/scheduler.pb.h"

using namespace cluster;
using namespace bench;
using namespace std::chrono_literals;

namespace {

using mesos::Format;
using SchedulerCall = mesos::scheduler::Call;
using SchedulerEvent = mesos::scheduler::Event;

constexpr std::string_view scheduler_path = "/api/v1/scheduler";
constexpr std::uint32_t tasks_of_accept = 50;
constexpr double cpus_of_task = 0.1;  // Also limits how many tasks fit into an offer.

struct Settings {
  std::uint32_t idle = 5000;
  std::uint32_t launches = 5000;
  std::uint32_t subscribers = 1000;
  std::uint32_t seconds = 15;
  std::uint32_t agents = 5000;
  std::uint32_t tasks = 50'000;
  std::string supervisor;
  std::string directory = "/tmp";
};

struct Master {
  Endpoint native;
  Endpoint http;
  pid_t process = 0;
};

void serve_master(const Settings& settings, const Master& master,
                  const std::function<void()>& wait) {
  Runtime runtime = Runtime::threads({.security = Insecure{}, .deliver_on_node_thread = true});
  NodeOptions options{.directory = settings.directory + "/master", .listen = master.native};
  options.formation = Formation::single();
  options.gateway = mesos_gateway({.listen = master.http});
  auto node = Node::open(runtime, std::move(options));
  if (!node) give_up(node.error().message());
  wait();
  ::_exit(0);
}

// A framework that uses the HTTP API.
class Framework {
 public:
  Framework(const Master& master, Format format) : format_(format), calls_(master.http) {
    SchedulerCall call;
    call.set_type(SchedulerCall::SUBSCRIBE);
    info_ = call.mutable_subscribe()->mutable_framework_info();
    info_->set_user("root");
    info_->set_name("bench");
    for (int status = 503; status != 200;) {  // Until the master leads.
      stream_ = std::make_unique<HttpConnection>(master.http);
      stream_->post(scheduler_path, call, format);
      status = stream_->read_head();
      if (status == 503) ::usleep(20'000);
    }
    call_.Swap(&call);
    info_ = call_.mutable_subscribe()->mutable_framework_info();
    *info_->mutable_id() = next(SchedulerEvent::SUBSCRIBED).subscribed().framework_id();
    *call_.mutable_framework_id() = info_->id();
  }

  SchedulerEvent next() {
    SchedulerEvent event;
    stream_->read_event(format_, event);
    return event;
  }
  SchedulerEvent next(SchedulerEvent::Type type) {
    SchedulerEvent event = next();
    while (event.type() != type) event = next();
    return event;
  }
  // Calls with the type that is set in `call`.
  void post(SchedulerCall& call) {
    send(call);
    read_response();
  }
  // Calls without waiting for the response, like the library of Mesos.
  void post_ahead(SchedulerCall& call) {
    constexpr int ahead_max = 50;
    send(call);
    if (++ahead_ == ahead_max) read_late_responses();
  }
  void read_late_responses() {
    for (; ahead_ > 0; --ahead_) read_response();
  }
  // Does not wait for the response. Another thread may read the responses meanwhile.
  void rename(const std::string& name) {
    SchedulerCall call;
    call.set_type(SchedulerCall::UPDATE_FRAMEWORK);
    info_->set_name(name);
    *call.mutable_update_framework()->mutable_framework_info() = *info_;
    send(call);
  }
  void read_response() { calls_.read_response(); }

 private:
  void send(SchedulerCall& call) {
    *call.mutable_framework_id() = info_->id();
    calls_.post(scheduler_path, call, format_, stream_->stream());
  }

  const Format format_;
  HttpConnection calls_;
  std::unique_ptr<HttpConnection> stream_;
  SchedulerCall call_;
  mesos::FrameworkInfo* info_ = nullptr;
  int ahead_ = 0;  // Calls whose responses were not read.
};

// Every task ends as soon as it has begun.
class NoProcesses final : public TaskLauncher {
 public:
  void launch(const LaunchedTask&, LaunchEvents events) override {
    events.on_started();
    events.on_ended({.exit = TaskExit{}});
  }
  void recover(const LaunchedTask& task, LaunchEvents events) override {
    launch(task, std::move(events));
  }
  void terminate(const FrameworkId&, const TaskId&) override {}
  void destroy(const FrameworkId&, const TaskId&) override {}
};

// Returns how many of the remaining tasks to launch with an offer.
std::uint32_t tasks_for(double cpus, std::uint32_t remaining) {
  const auto fit = static_cast<std::uint32_t>(cpus / cpus_of_task + 0.01);
  return std::min({fit, tasks_of_accept, remaining});
}

double launch_natively(const Master& master, std::uint32_t tasks) {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  std::uint32_t launched = 0;
  std::uint32_t ended = 0;
  double begun = 0;
  std::promise<double> done;
  SchedulerHandlers handlers;
  handlers.on_offers = [&](Scheduler& scheduler, const std::vector<SchedulerOffer>& offers) {
    if (launched == 0) begun = processor_micros(master.process);
    for (const SchedulerOffer& offer : offers) {
      std::vector<TaskSpec> specs;
      const std::uint32_t count = tasks_for(offer.resources.cpus().to_double(), tasks - launched);
      for (std::uint32_t i = 0; i < count; ++i) {
        TaskSpec spec{.id = TaskId("native-" + std::to_string(launched++)), .name = "bench"};
        spec.command.shell = "exit 0";
        spec.resources = *Resources::parse("cpus:0.1;mem:32");
        specs.push_back(std::move(spec));
      }
      scheduler.accept({offer.id}, std::move(specs), 0s);
    }
  };
  handlers.on_update = [&](Scheduler&, const TaskStatus& status) {
    if (is_terminal(status.state) && status.state != TaskState::finished) {
      give_up("a task did not finish: " + status.message);
    }
    if (is_terminal(status.state) && ++ended == tasks) {
      done.set_value(processor_micros(master.process) - begun);
    }
  };
  auto scheduler = Scheduler::start(runtime, {.masters = {master.native}, .name = "native"},
                                    std::move(handlers));
  if (!scheduler) give_up(scheduler.error().message());
  const double used = done.get_future().get();
  static_cast<void>((*scheduler)->teardown().get());
  return used / tasks;
}

void add_task(const mesos::Offer& offer, const std::string& id, mesos::Offer::Operation& to) {
  mesos::TaskInfo& task = *to.mutable_launch()->add_task_infos();
  task.set_name("bench");
  task.mutable_task_id()->set_value(id);
  *task.mutable_agent_id() = offer.agent_id();
  task.mutable_command()->set_value("exit 0");
  for (const auto& [name, amount] : {std::pair{"cpus", cpus_of_task}, std::pair{"mem", 32.0}}) {
    mesos::Resource& resource = *task.add_resources();
    resource.set_name(name);
    resource.set_type(mesos::Value::SCALAR);
    resource.mutable_scalar()->set_value(amount);
  }
}

double cpus_of(const mesos::Offer& offer) {
  double cpus = 0;
  for (const mesos::Resource& resource : offer.resources()) {
    if (resource.name() == "cpus") cpus += resource.scalar().value();
  }
  return cpus;
}

// `waits`: the framework waits for the response to each call.
double launch_over_http(const Master& master, std::uint32_t tasks, Format format, bool waits) {
  Framework framework(master, format);
  const auto post = [&](SchedulerCall& call) {
    waits ? framework.post(call) : framework.post_ahead(call);
  };
  std::uint32_t launched = 0;
  std::uint32_t ended = 0;
  double begun = 0;
  while (ended < tasks) {
    const SchedulerEvent event = framework.next();
    if (event.type() == SchedulerEvent::OFFERS) {
      if (launched == 0) begun = processor_micros(master.process);
      for (const mesos::Offer& offer : event.offers().offers()) {
        SchedulerCall call;
        call.set_type(SchedulerCall::ACCEPT);
        *call.mutable_accept()->add_offer_ids() = offer.id();
        call.mutable_accept()->mutable_filters()->set_refuse_seconds(0);
        auto& operation = *call.mutable_accept()->add_operations();
        operation.set_type(mesos::Offer::Operation::LAUNCH);
        operation.mutable_launch();
        const std::uint32_t count = tasks_for(cpus_of(offer), tasks - launched);
        for (std::uint32_t i = 0; i < count; ++i) {
          add_task(offer, "http-" + std::to_string(launched++), operation);
        }
        post(call);
      }
    } else if (event.type() == SchedulerEvent::UPDATE) {
      const mesos::TaskStatus& status = event.update().status();
      if (!status.has_uuid()) give_up("a task was refused: " + status.ShortDebugString());
      SchedulerCall call;
      call.set_type(SchedulerCall::ACKNOWLEDGE);
      *call.mutable_acknowledge()->mutable_agent_id() = status.agent_id();
      *call.mutable_acknowledge()->mutable_task_id() = status.task_id();
      call.mutable_acknowledge()->set_uuid(status.uuid());
      post(call);
      if (status.state() == mesos::TASK_FINISHED) ++ended;
    }
  }
  const double used = processor_micros(master.process) - begun;
  framework.read_late_responses();
  SchedulerCall call;
  call.set_type(SchedulerCall::TEARDOWN);
  framework.post(call);
  return used / tasks;
}

void measure_launches(const Settings& settings, const Master& master) {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  AgentOptions options{.directory = settings.directory + "/agent", .masters = {master.native}};
  options.resources = *Resources::parse("cpus:1000;mem:1000000");
  options.supervisor = settings.supervisor;
  options.launcher = std::make_shared<NoProcesses>();
  options.sandboxes_max = 10;
  auto agent = Agent::start(runtime, std::move(options));
  if (!agent) give_up(agent.error().message());
  const double native = launch_natively(master, settings.launches);
  const auto tell = [&](const char* protocol, double cpu, double target) {
    std::printf(
        "{\"bench\":\"gateway_launch\",\"protocol\":\"%s\",\"tasks\":%u,\"cpu_us_per_task\":%.1f,"
        "\"times_native\":%.2f,\"target\":%.0f}\n",
        protocol, settings.launches, cpu, cpu / native, target);
  };
  tell("native", native, 1);
  for (const bool waits : {false, true}) {
    const auto run = [&](Format format) {
      return launch_over_http(master, settings.launches, format, waits);
    };
    tell(waits ? "protobuf, one call at a time" : "protobuf", run(Format::protobuf), 2);
    tell(waits ? "json, one call at a time" : "json", run(Format::json), 3);
  }
}

void measure_idle(const Settings& settings, const Master& master) {
  const Framework first(master, Format::json);  // Waits until the master leads.
  std::vector<std::unique_ptr<HttpConnection>> all;
  SchedulerCall call;
  call.set_type(SchedulerCall::SUBSCRIBE);
  call.mutable_subscribe()->mutable_framework_info()->set_user("root");
  call.mutable_subscribe()->mutable_framework_info()->set_name("idle");
  for (std::uint32_t i = 0; i < settings.idle; ++i) {
    all.push_back(std::make_unique<HttpConnection>(master.http));
    all.back()->post(scheduler_path, call, Format::json);
  }
  for (const auto& one : all) {
    if (one->read_head() != 200) give_up("an idle framework cannot subscribe");
  }
  const double before = processor_micros(master.process);
  const auto begun = Clock::now();
  std::this_thread::sleep_for(std::chrono::seconds(settings.seconds));
  const double used = processor_micros(master.process) - before;
  std::printf("{\"bench\":\"gateway_idle\",\"subscribed\":%u,\"cpu_percent\":%.2f,\"target\":5}\n",
              settings.idle, 100 * used / micros(Clock::now() - begun));
}

void measure_events(const Settings& settings, const Master& master) {
  Framework framework(master, Format::protobuf);
  Subscribers subscribers(master.http, settings.subscribers);
  for (std::uint32_t rate : {1u, 100u, 1000u}) {
    const std::uint32_t events = rate * 5;
    std::thread writer([&] {
      auto next = Clock::now();
      for (std::uint32_t i = 0; i < events;
           ++i, next += std::chrono::microseconds(1'000'000 / rate)) {
        std::this_thread::sleep_until(next);
        framework.rename("at " + std::to_string(Clock::now().time_since_epoch().count()));
      }
    });
    std::thread responses([&] {
      for (std::uint32_t i = 0; i < events; ++i) framework.read_response();
    });
    const auto begun = Clock::now();
    const double before = processor_micros(master.process);
    const Histogram times = subscribers.read(std::uint64_t{events} * settings.subscribers);
    const double took = micros(Clock::now() - begun) / 1e6;
    writer.join();
    responses.join();
    std::printf(
        "{\"bench\":\"gateway_events\",\"subscribers\":%u,\"events_per_s\":%u,\"reached_per_s\":%."
        "0f,"
        "\"cpu_percent\":%.0f,\"p50_ms\":%.2f,\"p99_ms\":%.2f,\"target\":50}\n",
        settings.subscribers, rate, events / took,
        (processor_micros(master.process) - before) / took / 1e4, times.quantile(0.5) / 1e3,
        times.quantile(0.99) / 1e3);
  }
}

Settings settings_of(int argc, char** argv) {
  Settings settings;
  settings.supervisor =
      std::filesystem::path(argv[0]).parent_path() / "../apps/cluster/cluster-supervisor";
  const std::map<std::string, std::uint32_t*> numbers = {
      {"--idle", &settings.idle},       {"--launches", &settings.launches},
      {"--seconds", &settings.seconds}, {"--subscribers", &settings.subscribers},
      {"--agents", &settings.agents},   {"--tasks", &settings.tasks}};
  const std::map<std::string, std::string*> texts = {{"--supervisor", &settings.supervisor},
                                                     {"--dir", &settings.directory}};
  for (int i = 1; i < argc; i += 2) {
    const auto number = numbers.find(argv[i]);
    const auto text = texts.find(argv[i]);
    const bool is_known = number != numbers.end() || text != texts.end();
    if (!is_known || i + 1 == argc) give_up(std::string("what is ") + argv[i] + "?");
    if (text != texts.end()) {
      *text->second = argv[i + 1];
    } else {
      *number->second = static_cast<std::uint32_t>(std::atoi(argv[i + 1]));
    }
  }
  return settings;
}

}  // namespace

int main(int argc, char** argv) {
  Settings settings = settings_of(argc, argv);
  settings.directory = make_run_directory(settings.directory, "gateway_bench");
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  clean_up_on_signals(settings.directory);

  const std::vector<std::uint16_t> ports = free_ports(2);
  Master master{.native = {"127.0.0.1", ports[0]}, .http = {"127.0.0.1", ports[1]}};
  Child process([&](const std::function<void()>& wait) { serve_master(settings, master, wait); });
  master.process = process.id();
  if (settings.subscribers > 0) measure_events(settings, master);
  if (settings.launches > 0) measure_launches(settings, master);
  if (settings.idle > 0) measure_idle(settings, master);
  process.kill();
  std::filesystem::remove_all(settings.directory);
  if (settings.tasks > 0) measure_state(settings.agents, settings.tasks);
  return 0;
}

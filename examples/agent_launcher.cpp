// Runs tasks in a way of its own: each task is a function of this program, on a thread.
// docs/concepts/agent.md explains what a launcher has to do.
// Run:  agent_launcher DIRECTORY
#include <cluster/agent.hpp>
#include <cluster/secret.hpp>
#include <fstream>
#include <future>
#include <iostream>
#include <map>
#include <thread>

namespace {

class FunctionLauncher final : public cluster::TaskLauncher {
 public:
  void launch(const cluster::LaunchedTask& task, cluster::LaunchEvents events) override {
    const std::string function = task.spec.command.argv.front();
    if (function != "count") {
      return events.on_ended({.reason = "launch_failed", .message = "no function " + function});
    }
    threads_[task.spec.id] = std::jthread([task, events](const std::stop_token& stop) {
      events.on_started();
      std::ofstream output(task.sandbox + "/stdout");  // For `cluster logs`.
      for (int i = 1; i <= 3 && !stop.stop_requested(); ++i) output << i << "\n" << std::flush;
      const int signal = stop.stop_requested() ? 15 : 0;
      events.on_ended({.exit = cluster::TaskExit{.signal = signal}});
    });
  }

  // The functions of an earlier process have ended with it, so they run again.
  void recover(const cluster::LaunchedTask& task, cluster::LaunchEvents events) override {
    launch(task, std::move(events));
  }

  void terminate(const cluster::FrameworkId&, const cluster::TaskId& task) override {
    if (const auto thread = threads_.find(task); thread != threads_.end()) {
      thread->second.request_stop();
    }
  }
  void destroy(const cluster::FrameworkId& framework, const cluster::TaskId& task) override {
    terminate(framework, task);
  }

 private:
  std::map<cluster::TaskId, std::jthread> threads_;
};

}  // namespace

int main(int, char** argv) {
  auto tls = cluster::tls_from_secret(cluster::make_secret().value()).value();
  cluster::Runtime runtime = cluster::Runtime::threads({.security = tls});
  cluster::AgentOptions options{.directory = argv[1]};
  options.launcher = std::make_shared<FunctionLauncher>();
  auto agent = cluster::Agent::start(runtime, std::move(options));
  if (!agent) return std::cerr << agent.error().message() << "\n", 1;

  cluster::TaskSpec task;
  task.id = cluster::TaskId("counter");
  task.command.argv = {"count"};
  task.resources = cluster::Resources::parse("cpus:0.1;mem:32").value();
  std::promise<cluster::TaskStatus> end;
  auto launched = agent->launch(task, {.observer = [&end](const cluster::TaskStatus& status) {
                                  if (is_terminal(status.state)) end.set_value(status);
                                }});
  if (auto accepted = launched.get(); !accepted) {
    return std::cerr << accepted.error().message() << "\n", 1;
  }
  const cluster::TaskStatus status = end.get_future().get();
  std::cout << std::ifstream(agent->sandbox_of(task.id) + "/stdout").rdbuf();
  return status.state == cluster::TaskState::finished ? 0 : 1;
}

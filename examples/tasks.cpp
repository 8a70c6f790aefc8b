// Runs each line that is typed as a task in a sandbox, within its resource limits. Kill this
// program and start it again: the tasks continue, and their ends are reported.
// Run:  tasks DIRECTORY
#include <cluster/agent.hpp>
#include <cluster/secret.hpp>
#include <iostream>

int main(int, char** argv) {
  auto tls = cluster::tls_from_secret(cluster::make_secret().value()).value();
  cluster::Runtime runtime = cluster::Runtime::threads({.security = tls});
  auto agent = cluster::Agent::start(runtime, {.directory = argv[1]});
  if (!agent) return std::cerr << agent.error().message() << "\n", 1;

  agent->on_task([&](const cluster::TaskStatus& task) {
    std::cout << task.task.value() + " " + std::string(to_string(task.state)) + " " + task.message +
                     "\n"
              << std::flush;
  });
  int number = 0;
  for (std::string line; std::getline(std::cin, line);) {
    cluster::TaskSpec task;
    task.id =
        cluster::TaskId("line-" + std::to_string(::time(nullptr)) + "-" + std::to_string(++number));
    task.command.shell = line;
    task.resources = cluster::Resources::parse("cpus:1;mem:256").value();
    auto launched = agent->launch(task).get();
    if (!launched) std::cerr << launched.error().message() << "\n";
    std::cout << "its output: " + agent->sandbox_of(task.id) + "/stdout\n" << std::flush;
  }
  auto ended = agent->stop(true).get();  // Ends all tasks. Without this call they would continue.
  if (!ended) std::cerr << ended.error().message() << "\n";
}

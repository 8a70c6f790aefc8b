// Extends an agent in each way that concerns ordinary tasks: where their files come from, where
// their output goes, and what the machine has and can spare.
// Run:  agent_extensions DIRECTORY [IMAGES]
// With IMAGES, a directory with an unpacked root file system for each image, it also runs a task in
// the image "tiny". examples/agent_launcher.cpp runs tasks in another way.
#include <cluster/agent.hpp>
#include <cluster/secret.hpp>
#include <fstream>
#include <future>
#include <iostream>
#include <mutex>

namespace {

// An image store: each image is a directory of this machine.
class DirectoryImages final : public cluster::ImageStore {
 public:
  explicit DirectoryImages(std::string directory) : directory_(std::move(directory)) {}

  cluster::Result<cluster::Image> get(const std::string& name,
                                      const cluster::PrepareCall&) override {
    const std::string path = directory_ + "/" + name;
    if (!std::ifstream(path)) {
      return cluster::Error{cluster::Errc::not_found, "there is no image in " + path};
    }
    return cluster::Image{.digest = name, .layers = {path}};
  }

 private:
  std::string directory_;
};

// A download scheme: provides the files of URLs that begin with "store://".
cluster::Result<void> download_from_store(const std::string& url, const std::string& file,
                                          const cluster::PrepareCall&) {
  std::ofstream(file) << "hello from " << url << "\n";
  return {};
}

// A log sink: prints what tasks write, with their names.
cluster::Result<void> print_output(const cluster::TaskOutput& output) {
  static std::mutex mutex;
  std::lock_guard lock(mutex);
  if (!output.data.empty()) std::cout << output.task.value() << ": " << output.data << std::flush;
  return {};
}

// An estimator: offers half of the processors that tasks have, whatever they do.
cluster::Resources half_of_cpus(const std::vector<cluster::TaskUsage>& tasks) {
  cluster::Resources unused;
  double cpus = 0;
  for (const cluster::TaskUsage& task : tasks) cpus += task.resources.cpus().to_double() / 2;
  unused.set("cpus", cluster::Scalar::from_double(cpus));
  return unused;
}

// A device finder: each task with `gpus:1` has /dev/full for itself.
cluster::Gpus find_devices() {
  return {.all = {{.id = "0", .files = {"/dev/full"}}}, .variable = "MY_DEVICES"};
}

// Runs a task to its end, and returns true if it succeeded.
bool run(cluster::Agent& agent, const cluster::TaskSpec& task) {
  std::promise<cluster::TaskStatus> end;
  auto launched = agent.launch(task, {.observer = [&end](const cluster::TaskStatus& status) {
                                 if (is_terminal(status.state)) end.set_value(status);
                               }});
  if (auto accepted = launched.get(); !accepted) {
    return std::cerr << accepted.error().message() << "\n", false;
  }
  const cluster::TaskStatus status = end.get_future().get();
  if (status.state != cluster::TaskState::finished) std::cerr << status.message << "\n";
  return status.state == cluster::TaskState::finished;
}

}  // namespace

int main(int argc, char** argv) {
  auto tls = cluster::tls_from_secret(cluster::make_secret().value()).value();
  cluster::Runtime runtime = cluster::Runtime::threads({.security = tls});
  cluster::AgentOptions options{.directory = argv[1]};
  if (argc > 2) options.images = std::make_shared<DirectoryImages>(argv[2]);
  options.download_schemes["store"] = download_from_store;
  options.offer_unused = true;
  options.estimate_unused = half_of_cpus;
  options.find_gpus = find_devices;
  options.output_sink = print_output;
  auto agent = cluster::Agent::start(runtime, std::move(options));
  if (!agent) return std::cerr << agent.error().message() << "\n", 1;

  cluster::TaskSpec task;
  task.id = cluster::TaskId("greeter");
  task.command.shell = "cat greeting";
  task.resources = cluster::Resources::parse("cpus:0.1;mem:32").value();
  task.settings.downloads = {{.url = "store://files/greeting"}};
  bool is_good = run(*agent, task);
  if (argc > 2) {
    task.id = cluster::TaskId("guest");
    task.command.shell = "echo hello from an image";
    task.settings = {.image = "tiny"};
    is_good = run(*agent, task) && is_good;
  }
  return is_good ? 0 : 1;
}

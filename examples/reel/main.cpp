// A transcoding farm in one program: its copies on several machines share a folder and compress
// films together. Run it on at least three machines with the same CLUSTER_SECRET:
//
//   reel DIRECTORY 10.0.0.1:7400 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400
//
// The arguments are this copy's own directory, its address, and the addresses at which to find the
// others. Then type into any of them:  add holiday /films/holiday.mkv /films/small/holiday.mkv
//
// Any copy may be killed at any time. When it is started again, it continues its work.
#include <cluster/node.hpp>
#include <cluster/recipes.hpp>

#include <cstdlib>
#include <iostream>
#include <sstream>
#include <thread>

#include "director.hpp"

namespace {

// Directs while this copy leads.
class Leading {
 public:
  void on_leadership(const cluster::Leadership& now) {
    std::lock_guard lock(mutex_);
    leads_ = now.is_self;
    if (!leads_ && director_) director_->end();
    changed_.notify_all();
  }
  void on_films() {
    std::lock_guard lock(mutex_);
    if (director_) director_->look_again();
  }
  void run(cluster::Runtime& runtime, cluster::Node& node) {
    for (;;) {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return leads_; });
      Director director(runtime, node.registry(), node.masters());
      director_ = &director;
      lock.unlock();
      std::cout << "directs" << std::endl;
      director.run();
      lock.lock();
      director_ = nullptr;
    }
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool leads_ = false;
  Director* director_ = nullptr;
};

// Prints the progress that has changed.
void show(const cluster::ConfigMap::Values& progress) {
  static cluster::ConfigMap::Values shown;
  for (const auto& [film, text] : progress) {
    if (!(shown[film] == text)) std::cout << film << ": " << text.view() << std::endl;
  }
  shown = progress;
}

void run(const std::string& directory, const std::string& member, const std::string& others) {
  cluster::Runtime runtime = cluster::Runtime::threads();
  cluster::NodeOptions options;
  options.directory = directory;
  options.listen = cluster::parse_endpoint(member).value();
  options.enrollment = {.secret = cluster::secret_from_environment(), .peers = others};
  options.agent = cluster::AgentOptions();
  // Time to restart a copy before its tasks count as lost.
  options.agent_timeout = std::chrono::seconds(60);
  cluster::Node node = cluster::Node::open(runtime, options).value();
  node.on_failed([](const cluster::Error& why) {
    std::cerr << "reel: " << why.message() << std::endl;
    std::_Exit(1);
  });
  node.wait_until_serving(std::chrono::hours(1)).get().value();

  Leading leading;
  auto progress = cluster::ConfigMap::open(node.registry(), "progress", show).get().value();
  auto films =
      cluster::ConfigMap::open(node.registry(), "films", [&](const auto&) { leading.on_films(); })
          .get()
          .value();
  node.registry().log().watch_leadership([&](const auto& now) { leading.on_leadership(now); });
  std::thread directing([&] { leading.run(runtime, node); });

  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string verb, name, source, target;
    words >> verb >> name >> source >> target;
    if (verb != "add" || target.empty()) {
      std::cout << "add NAME SOURCE TARGET, without spaces in them" << std::endl;
    } else if (films.get(name)) {
      std::cout << name << " is on its way" << std::endl;
    } else if (auto added = films.set(name, cluster::Bytes(source + '\n' + target)).get(); !added) {
      std::cout << added.error().message() << std::endl;
    }
  }
  directing.join();  // Never returns. A signal ends the program.
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return std::cerr << "usage: reel DIRECTORY MEMBER OTHERS\n", 2;
  try {
    run(argv[1], argv[2], argv[3]);
  } catch (const cluster::Exception& wrong) {
    std::cerr << "reel: " << wrong.what() << "\n";
  }
  return 1;
}

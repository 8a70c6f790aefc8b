// Three copies of this program form a cluster, and count the words of all files below a folder with
// map and reduce tasks on their own agents. Any one copy may be killed at any time. Start each with
// the same CLUSTER_SECRET (cluster/secret.hpp) and its own address first; Enter ends it:
//   wordcount 127.0.0.1:7001 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 /usr/include
// It links only the core of a node and its CA. Its tasks are this program too, so each machine
// needs the program and the folder at the same paths.
#include <cctype>
#include <cluster/client.hpp>
#include <cluster/node.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <unordered_map>

namespace {

namespace fs = std::filesystem;
using Counts = std::unordered_map<std::string, long>;

constexpr unsigned map_tasks = 24;
constexpr unsigned reduce_tasks = 3;

std::size_t share_of(const std::string& text, unsigned shares) {
  return std::hash<std::string>()(text) % shares;
}

unsigned long task_index() {
  const char* index = std::getenv("CLUSTER_INDEX");
  if (index == nullptr) throw std::runtime_error("this step runs only as a task");
  return std::stoul(index);
}

std::ifstream open_input(const fs::path& path) {
  std::ifstream file(path);
  if (!file) throw std::runtime_error("cannot read " + path.string());
  file.exceptions(std::ios::badbit);
  return file;
}

void write_counts(const Counts& counts, std::size_t share, const fs::path& path) {
  std::ofstream file(path);
  for (const auto& [word, count] : counts) {
    if (share_of(word, reduce_tasks) == share) file << count << ' ' << word << '\n';
  }
  if (!file.flush()) throw std::runtime_error("cannot write " + path.string());
}

// A word consists of ASCII letters, digits and underscores.
void count_line(const std::string& line, Counts& counts) {
  const char* const last = line.c_str() + line.size();
  for (const char *begin = line.c_str(), *end = begin; end <= last; ++end) {
    if (std::isalnum(static_cast<unsigned char>(*end)) != 0 || *end == '_') continue;
    if (end > begin) ++counts[std::string(begin, end)];
    begin = end + 1;
  }
}

// Counts this task's share of the files, and writes one part for each reduce task.
void map(const fs::path& folder) {
  Counts counts;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (entry.is_symlink() || !entry.is_regular_file()) continue;
    if (share_of(entry.path(), map_tasks) != task_index()) continue;
    std::ifstream file = open_input(entry);
    for (std::string line; std::getline(file, line);) count_line(line, counts);
  }
  fs::create_directory("parts");
  for (unsigned i = 0; i < reduce_tasks; ++i) write_counts(counts, i, "parts/" + std::to_string(i));
}

// The agent has fetched the outputs of all map tasks into this task's sandbox.
void reduce() {
  Counts counts;
  for (const auto& mapped : fs::directory_iterator("inputs/map")) {
    std::ifstream part = open_input(mapped.path() / "parts" / std::to_string(task_index()));
    long count = 0;
    for (std::string word; part >> count >> word;) counts[word] += count;
  }
  write_counts(counts, task_index(), "counts");
}

cluster::StageSpec stage(const std::string& name, unsigned tasks, const fs::path& folder) {
  return {.name = name,
          .command = {.argv = {fs::read_symlink("/proc/self/exe"), name, folder}},
          .instances = tasks,
          .resources = cluster::Resources::parse("cpus:1;mem:512").value(),
          .attempts_max = 3};
}

// The id depends only on the folder, so the job runs once, however many copies submit it.
cluster::JobSpec word_count(const fs::path& folder) {
  cluster::JobSpec job{
      .id = cluster::JobId("words-" + std::to_string(fs::hash_value(folder))),
      .name = "words",
      .stages = {stage("map", map_tasks, folder), stage("reduce", reduce_tasks, folder)}};
  job.stages[0].settings.outputs = {"parts"};
  job.stages[1].after = {"map"};
  job.stages[1].settings.outputs = {"counts"};
  return job;
}

void show_progress(const cluster::Node& node, const cluster::JobInfo& job) {
  std::cout << (node.status().leadership.is_self ? "leader: " : "follower: ")
            << job.counts.succeeded << " of " << job.counts.total << " tasks done, "
            << job.counts.launches << " launched\n";
}

// Outputs stay on the agents that made them. If one has died, they are computed again.
void download(const cluster::Client::JobApi& jobs, const cluster::JobHandle& job,
              const std::string& folder) {
  for (int attempt = 1;; ++attempt) {
    const auto ended = jobs.wait(job).get().value();
    if (ended.state != cluster::JobState::succeeded) throw std::runtime_error(ended.message);
    fs::remove_all(folder);
    const auto copied = jobs.download_outputs(job.id, folder, {.stage = "reduce"}).get();
    if (copied) return;
    if (attempt == 3) throw std::runtime_error(copied.error().message());
    const std::string once = job.id + "." + std::to_string(ended.revision);  // For all copies.
    jobs.retry(job.id, {.stage = "reduce"}, {.idempotency_key = once}).get().value();
  }
}

void serve(const std::string& address, const std::string& peers, const fs::path& folder) {
  cluster::NodeOptions options{.directory = "wordcount." + address,
                               .listen = cluster::parse_endpoint(address).value(),
                               .agent_timeout = std::chrono::seconds(5)};
  auto runtime = cluster::Runtime::threads();
  std::cout << "waiting for the other copies\n";

  options.enrollment = {.secret = cluster::secret_from_environment(), .peers = peers};
  options.agent.emplace().resources = cluster::Resources::parse("cpus:1;mem:512").value();
  auto node = cluster::Node::open_with(runtime, options, {cluster::NodeFeature::ca()}).value();
  node.wait_until_serving(std::chrono::hours(24)).get().value();
  const auto jobs = node.client().job_api();
  const auto job = jobs.submit(word_count(folder)).get().value();  // It runs once.
  auto changes = jobs.watch(job.id);  // This continues after a failover.
  while (const auto now = changes.next().get().value()) show_progress(node, *now);

  download(jobs, job, "counts." + address);
  std::cout << "done: the counts are in counts." << address << "/reduce\n";
  std::cin.get();  // The other copies may still need this one.
  node.stop_agent(true).get().value();
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  std::cout << std::unitbuf;
  if (argc == 4) {
    serve(arguments[0], arguments[1], fs::canonical(arguments[2]));
  } else if (argc == 3 && arguments[0] == "map") {
    map(arguments[1]);
  } else if (argc == 3 && arguments[0] == "reduce") {
    reduce();
  } else {
    throw std::runtime_error("usage: wordcount OWN_ADDRESS ALL_ADDRESSES FOLDER");
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}

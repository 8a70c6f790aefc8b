#include "bench/state/masters.hpp"

#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "base/bytes/crc32c.hpp"
#include "bench/log/authority.hpp"
#include "bench/log/measure.hpp"
#include "bench/state/open_tasks.hpp"
#include "cluster/node.hpp"
#include "cluster/text.hpp"
#include "replog/recovery/backup_restore.hpp"

namespace bench {
namespace {

constexpr const char* ca_variable = "CLUSTER_BENCH_CA";
constexpr const char* ca_key_variable = "CLUSTER_BENCH_CA_KEY";

int complain(const Error& error) {
  std::fprintf(stderr, "master: %s\n", error.message().c_str());
  return 1;
}

class LinesToStderr final : public LogSink {
 public:
  void write(const LogLine& line) override {
    const double now = std::chrono::duration<double>(Clock::now().time_since_epoch()).count();
    std::fprintf(stderr, "%.3f %d %s\n", now, ::getpid(), to_text(line).c_str());
  }
};

// Writes a backup of the state and restores it as a new cluster.
Result<void> make_directory(const std::string& directory, const Endpoint& endpoint,
                            std::uint32_t tasks) {
  const std::string snapshot = directory + ".snapshot";
  const std::string backup = directory + ".backup";
  Position applied;
  {
    OpenTasks state(tasks);
    for (std::uint32_t i = 0; i < tasks; ++i) state.launch(i);
    applied = state.state.applied();
    FileWriter file(snapshot);
    if (auto put = state.state.begin_snapshot()(file); !put) return put;
    if (!file.finish()) return Error{Errc::storage, "cannot write " + snapshot};
  }
  FileReader read(snapshot);
  replog::BackupHead head{.cluster = ClusterUid(1),
                          .member = NodeId(1),
                          .first = applied.next(),
                          .end = applied.next(),
                          .decided_end = applied.next(),
                          .term = 1,
                          .snapshot = replog::BackupHead::Snapshot{}};
  for (auto part = read.read(1 << 20); !part->empty(); part = read.read(1 << 20)) {
    head.snapshot->size += part->size();
    head.snapshot->checksum = crc32c(part->view(), head.snapshot->checksum);
  }
  FileWriter out(backup);
  replog::BackupWriter writer(out);
  FileReader again(snapshot);
  auto put = writer.begin(head);
  for (auto part = again.read(1 << 20); put && !part->empty(); part = again.read(1 << 20)) {
    put = writer.put_snapshot(part->view());
  }
  if (put) put = writer.finish();
  if (!put) return put;
  if (!out.finish()) return Error{Errc::storage, "cannot write " + backup};
  FileReader from(backup);
  auto made = replog::restore_backup(from, {.directory = directory,
                                            .cluster = ClusterUid(2),
                                            .member = NodeId(1),
                                            .endpoint = endpoint,
                                            .seed = 7,
                                            .store_bytes_max = std::uint64_t{64} << 30});
  std::filesystem::remove(snapshot);
  std::filesystem::remove(backup);
  return made ? Result<void>{} : std::move(made).error();
}

int serve(const std::string& directory, const Endpoint& listen, const std::string& join,
          const SetUpMaster& set_up) {
  static LinesToStderr lines;
  const bool is_loud = std::getenv("CLUSTER_BENCH_LOG") != nullptr;
  const auto token = parse_join_token(join);
  const std::string name = "cluster:member:" + std::to_string(token ? token->id.value() : 1);
  Runtime runtime = Runtime::threads({.security = security_for(name),
                                      .log_sink = is_loud ? &lines : nullptr,
                                      .deliver_on_node_thread = true});
  NodeOptions options{.directory = directory, .listen = listen, .version = "bench"};
  options.opens_socket = false;
  options.agent_timeout = std::chrono::hours(24);      // Agents are not part of this measurement.
  options.log.catch_up_bytes_per_second = 128u << 20;  // As in `cluster master`.
  // The measured changes come on top of the tested size.
  options.size_limits = {UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX};
  if (join == "new") {
    options.log.cluster = ClusterUid(2);
    options.log.self = NodeId(1);
    options.log.members = {{NodeId(1), listen}};
  } else if (join != "-") {
    options.log.join = join;
  }
  if (set_up) set_up(runtime, options);
  auto node = Node::open(runtime, std::move(options));
  if (!node) return complain(node.error());
  for (;;) ::pause();
}

}  // namespace

std::optional<int> run_role(int argc, char** argv, const SetUpMaster& set_up) {
  if (argc != 5) return std::nullopt;
  const std::string role = argv[1];
  if (role != "make" && role != "serve") return std::nullopt;
  auto endpoint = parse_endpoint(argv[3]);
  if (!endpoint) return complain(endpoint.error());
  if (role == "serve") return serve(argv[2], *endpoint, argv[4], set_up);
  auto made = make_directory(argv[2], *endpoint, static_cast<std::uint32_t>(std::atoi(argv[4])));
  return made ? 0 : complain(made.error());
}

void use_tls() {
  const net::KeyAndCertificate authority = new_authority();
  ::setenv(ca_variable, authority.certificate.c_str(), 1);
  ::setenv(ca_key_variable, authority.key.c_str(), 1);
}

bool uses_tls() {
  return std::getenv(ca_variable) != nullptr && std::getenv(ca_key_variable) != nullptr;
}

Security security_for(const std::string& certificate_name) {
  if (!uses_tls()) return Insecure{};
  return tls_of({std::getenv(ca_variable), std::getenv(ca_key_variable)}, certificate_name);
}

Process::Process(std::vector<std::string> words)
    : Child([&](const std::function<void()>&) {
        std::string self = "/proc/self/exe";
        std::vector<char*> arguments{self.data()};
        for (std::string& word : words) arguments.push_back(word.data());
        arguments.push_back(nullptr);
        ::execv(self.c_str(), arguments.data());
        ::_exit(127);
      }) {}

bool prepare_master(const std::string& directory, const Endpoint& endpoint, std::uint32_t tasks) {
  Process maker({"make", directory, to_string(endpoint), std::to_string(tasks)});
  return maker.wait(3600);
}

std::vector<std::string> master_words(const std::string& directory, const Endpoint& endpoint,
                                      const std::string& join) {
  return {"serve", directory, to_string(endpoint), join};
}

}  // namespace bench

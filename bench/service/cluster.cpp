#include "bench/service/cluster.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <utility>

#include "api/model/format.hpp"
#include "api/wire/member_messages.hpp"
#include "bench/log/processes.hpp"
#include "bench/state/open_tasks.hpp"
#include "runtime/net/threads/threads_host.hpp"

namespace bench {

using Moment = std::chrono::steady_clock::time_point;

void give_up(const std::string& why) {
  std::fprintf(stderr, "%s: %s\n", program_invocation_short_name, why.c_str());
  std::exit(1);
}

void raise_file_limit() {
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);
}

double seconds_since(Moment begun) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - begun).count();
}

double memory_mb(pid_t process) {
  std::ifstream status("/proc/" + std::to_string(process) + "/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("VmRSS:")) return std::atof(line.c_str() + 6) / 1024;
  }
  return 0;
}

void wait_until(const std::string& what, const std::function<bool()>& is_done) {
  for (const Moment begun = std::chrono::steady_clock::now(); !is_done(); ::usleep(1000)) {
    if (seconds_since(begun) > 900) give_up("waited too long: " + what);
  }
}

ServedCluster::ServedCluster(const std::string& directory, std::size_t masters,
                             std::uint32_t agents, std::uint32_t tasks)
    : directory_(directory), runtime_(Runtime::threads({.security = Insecure{}})) {
  start(masters, tasks);
  add_agents(agents, *Resources::parse("cpus:64;mem:262144"), tasks);
}

ServedCluster::ServedCluster(const std::string& directory, std::size_t masters)
    : directory_(directory),
      runtime_(std::make_unique<net::ThreadsHost>(
          RuntimeOptions{.security = security_for(std::string("cluster:") + principal),
                         .deliver_on_node_thread = true},
          // The agents share this runtime, but real ones cannot use each other's tickets.
          net::TcpOptions{.resumes_tls = false})) {
  start(masters, std::nullopt);
  wait_until("the state has the newest format", [this] {
    return ask<wire::MasterStatus>(wire::GetStatus{}).format == registry::format_newest();
  });
}

void ServedCluster::start(std::size_t masters, std::optional<std::uint32_t> tasks) {
  std::filesystem::remove_all(directory_);
  std::filesystem::create_directories(directory_);
  for (std::uint16_t port : free_ports(static_cast<int>(masters))) {
    endpoints_.push_back({"127.0.0.1", port});
  }
  masters_.resize(masters);
  if (tasks && !prepare_master(directory_of(0), endpoints_[0], *tasks))
    give_up("cannot prepare a directory");
  masters_[0] =
      std::make_unique<Process>(master_words(directory_of(0), endpoints_[0], tasks ? "-" : "new"));
  client_ = std::make_unique<admin::Client>(users_runtime_.host(), endpoints_);
  for (std::size_t i = 1; i < masters; ++i) join(i);
  agents_ = std::make_unique<SimulatedAgents>(runtime_, endpoints_);
}

void ServedCluster::add_agents(std::uint32_t count, const Resources& machine, std::uint32_t tasks) {
  std::vector<TaskKey> own;
  for (std::uint32_t i = 0; i < count; ++i) {
    own.clear();
    for (std::uint32_t task = i; task < tasks; task += state_agents) own.push_back(task_of(task));
    agents_->add(agent_of(i), machine, own);
  }
  wait_until("the agents register", [&] { return agents_->registered() == count; });
}

void ServedCluster::change_all(std::size_t count,
                               const std::function<wire::AdminBody(std::size_t)>& make) {
  constexpr std::size_t open_max = 16;
  std::deque<Op<wire::AdminBody>> open;
  for (std::size_t next = 0; next < count || !open.empty(); open.pop_front()) {
    while (next < count && open.size() < open_max)
      open.push_back(client_->ask(make(next++), timeout));
    if (const auto answer = std::move(open.front()).get(); !answer)
      give_up(answer.error().message());
  }
}

std::string ServedCluster::directory_of(std::size_t master) const {
  return directory_ + "/" + std::to_string(master + 1);
}

void ServedCluster::join(std::size_t master) {
  // A master with a large state leads before it has loaded that state.
  ask<wire::MembersAnswer>(wire::GetMembers{});
  // `ask` repeats a request if the leader is slow, which would add the member twice.
  const wire::AddMemberRequest request{{.endpoint = endpoints_[master]}};
  const auto added = admin::expect<wire::JoinTokenAnswer>(
      client_->ask_at(endpoints_[leader()], request, timeout).get());
  if (!added) give_up(added.error().message());
  masters_[master] = std::make_unique<Process>(
      master_words(directory_of(master), endpoints_[master], to_string(added->token)));
  const wire::AdminBody promote =
      wire::ChangeMembersRequest{{SetMemberRole{.id = added->token.id}}};
  wait_until("a new master may vote", [&] {
    auto answer = client_->ask(promote, timeout).get();
    return answer && answer->is<wire::MembersAnswer>();
  });
}

std::uint64_t ServedCluster::term() { return ask<wire::MasterStatus>(wire::GetStatus{}).term; }

std::size_t ServedCluster::leader() {
  std::size_t found = 0;
  wait_until("a master leads", [&] {
    for (std::size_t i = 0; i < masters_.size(); ++i) {
      if (!masters_[i]) continue;
      const auto status = admin::expect<wire::MasterStatus>(
          client_->ask_at(endpoints_[i], wire::GetStatus{}, std::chrono::seconds(5)).get());
      if (!status || status->leader != status->self) continue;
      found = i;
      return true;
    }
    return false;
  });
  return found;
}

}  // namespace bench

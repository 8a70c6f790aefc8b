#include "cluster_starter.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>

#include "cluster/node_setup.hpp"
#include "machine_notes.hpp"
#include "program_version.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

constexpr Duration poll_pause = std::chrono::milliseconds(50);
constexpr Duration answer_max = std::chrono::seconds(1);
constexpr Duration restart_stop_max = std::chrono::seconds(15);
constexpr int transfers_max = 3;

// Returns the last error that a daemon wrote after the offset `begin`: the line with which the
// program ended, or a line that its log marks as an error. Other lines may be unrelated to its end.
std::string last_error_in(const std::string& path, std::uintmax_t begin) {
  std::ifstream file(path, std::ios::binary);
  file.seekg(static_cast<std::streamoff>(begin));
  constexpr std::string_view from_program = "cluster: ";
  constexpr std::string_view from_log = " error ";  // `DaemonLog` writes this after the time.
  std::string line, found;
  while (std::getline(file, line)) {
    const std::size_t time_ends = line.find(' ');
    if (line.starts_with(from_program)) {
      found = line.substr(from_program.size());
    } else if (time_ends != std::string::npos && line.find(from_log) == time_ends) {
      found = line.substr(time_ends + from_log.size());
    }
  }
  return found;
}

std::string describe_status(pid_t pid) {
  int status = 0;
  if (::waitpid(pid, &status, WNOHANG) != pid) return "";
  if (WIFSIGNALED(status)) {
    return fmt::format(" by signal {} ({})", WTERMSIG(status), ::strsignal(WTERMSIG(status)));
  }
  return " with exit code " + std::to_string(WEXITSTATUS(status));
}

bool is_there(const std::vector<AgentInfo>& rows, const LocalDaemon& agent) {
  // The masters refuse an agent that its pool was about to delete.
  if (agent.is_of_pool() && !is_alive(agent.process)) return true;
  return std::any_of(rows.begin(), rows.end(), [&](const AgentInfo& row) {
    return row.endpoint == agent.endpoint && row.is_connected;
  });
}

// A version is "1.2.0+COMMIT". Builds of one release have no order, so each replaces the other.
bool is_outdated(const std::string& version) {
  const std::string own = program_version();
  const auto release = [](const std::string& text) { return text.substr(0, text.find('+')); };
  return !version.empty() && version != own &&
         ::strverscmp(release(version).c_str(), release(own).c_str()) <= 0;
}

// Frameworks connect to this address. A new cluster's state can hold it after a moment.
bool has_address(const AgentInfo& row) {
  return !row.is_connected || row.attributes.contains("hostname");
}

void enter_scope_for_agents() {
  const auto left = enter_user_scope(fmt::format("cluster-up-{}.scope", ::getpid()));
  if (left) return;
  complain(fmt::format(
      "your systemd gave the agents no scope ({}); it needs the package dbus-user-session, and a "
      "login as this user, not su or sudo",
      left.error().context));
}

}  // namespace

void say(const std::string& line) {
  std::printf("%s\n", with_called_name(line).c_str());
  std::fflush(stdout);
}

ClusterStarter::ClusterStarter(LocalCluster& cluster, Duration timeout)
    : cluster_(cluster), started_at_(Clock::now()), until_(started_at_ + timeout) {}

std::string ClusterStarter::elapsed() const {
  return age_text(std::chrono::duration_cast<Duration>(Clock::now() - started_at_));
}

Result<void> ClusterStarter::bring_up(const LeaderNews& news) {
  if (auto started = start(); !started) return started;
  const auto opened = open_client();
  if (!opened) return opened.error();
  CliClient& client = **opened;
  if (auto led = wait_for_leader(client); !led) return led;
  if (auto told = tell_leader(client, news); !told) return told;
  if (auto joined = wait_for_agents(client); !joined) return joined;
  // Only now do the records of the copied agents have their new addresses.
  return news.is_copied ? give_up_other_agents(client) : Result<void>();
}

Result<std::vector<LocalDaemon*>> ClusterStarter::outdated_daemons() const {
  const auto client = open_client();
  if (!client) return client.error();
  std::vector<Endpoint> endpoints;
  if (const auto masters = ask_masters(**client)) {
    for (const MasterInfo& master : *masters) {
      if (is_outdated(master.version)) endpoints.push_back(master.endpoint);
    }
  }
  if (const auto agents = (*client)->agent_api().list().get()) {
    for (const AgentInfo& agent : *agents) {
      if (agent.is_connected && is_outdated(agent.version)) endpoints.push_back(agent.endpoint);
    }
  } else if (agents.error().code == Errc::unsupported) {
    return Error{Errc::unsupported,
                 agents.error().context + ", as `cluster down --keep` and then `cluster up` do"};
  }
  std::vector<LocalDaemon*> outdated;
  for (auto* daemons : {&cluster_.masters, &cluster_.agents}) {
    for (LocalDaemon& daemon : *daemons) {
      if (std::ranges::count(endpoints, daemon.endpoint) > 0) outdated.push_back(&daemon);
    }
  }
  return outdated;
}

Result<void> ClusterStarter::restart(LocalDaemon& daemon) {
  send_signal(daemon.process, SIGTERM);
  end_all({daemon.process}, restart_stop_max);
  daemon.process = {};
  if (auto up = bring_up({}); !up) return up;
  const auto client = open_client();
  if (!client) return client.error();
  // The next restart must leave a quorum.
  for (;;) {
    const auto masters = ask_masters(**client);
    const auto follows = [](const MasterInfo& one) { return one.is_up && one.leader; };
    if (masters && std::ranges::all_of(*masters, follows)) return {};
    if (auto waited = pause("not every master follows the leader"); !waited) return waited;
  }
}

Result<std::unique_ptr<CliClient>> ClusterStarter::open_client() const {
  const Duration timeout = std::chrono::duration_cast<Duration>(until_ - started_at_);
  return CliClient::open(
      {.masters = cluster_.master_endpoints(), .security = cluster_.owner_security()},
      std::min<Duration>(timeout, std::chrono::seconds(3)));
}

Result<std::vector<MasterInfo>> ClusterStarter::ask_masters(CliClient& client) const {
  return client.master_api()
      .list({.response_timeout = answer_max, .endpoints = cluster_.master_endpoints()})
      .get();
}

Result<void> ClusterStarter::start() {
  std::error_code failure;
  fs::create_directories(cluster_.directory + "/log", failure);
  if (failure) {
    return Error{Errc::permission,
                 fmt::format("cannot create {}/log: {}", cluster_.directory, failure.message())};
  }
  for (auto* daemons : {&cluster_.masters, &cluster_.agents}) {
    // Masters stay in the login session. That keeps the user's systemd running after a logout.
    if (daemons == &cluster_.agents && !daemons->empty()) enter_scope_for_agents();
    for (auto& daemon : *daemons) {
      if (daemon.runs()) continue;
      const std::string log = cluster_.log_file_of(daemon);
      const std::uintmax_t size = fs::file_size(log, failure);
      started_.push_back({.daemon = &daemon, .log_begins = failure ? 0 : size});
      started_.back().is_new = !fs::exists(cluster_.directory_of(daemon) + "/checkpoint", failure);
      auto process = spawn_detached(cluster_.arguments_of(daemon), cluster_.directory, log);
      if (!process) return std::move(process).error();
      daemon.process = *process;
    }
  }
  // The file helps people and their tools. After an interruption before this point, `up` and `down`
  // still find the processes.
  return save_local_cluster(cluster_);
}

Result<void> ClusterStarter::wait_for_leader(CliClient& client) {
  say("waiting for a leader");
  while (true) {
    const auto masters = ask_masters(client);
    if (!masters) return masters.error();
    const auto leader = std::ranges::find_if(*masters, &MasterInfo::is_leader);
    if (leader != masters->end() && wants_first_to_lead(leader->id)) {
      // It may refuse while the first master is not ready yet.
      static_cast<void>(client.master_api().transfer_leadership(first_master()).get());
      continue;
    }
    if (leader != masters->end()) {
      say(fmt::format("  master {} leads ({})", leader->id.value(), elapsed()));
      return {};
    }
    if (auto waited = pause("no master leads"); !waited) {
      Error error = std::move(waited).error();
      if (error.code == Errc::timed_out) error.context += reasons_of_masters();
      return error;
    }
  }
}

NodeId ClusterStarter::first_master() const { return NodeId(cluster_.masters.front().number); }

// Examples use the address of the first master, and not every HTTP client follows redirects. While
// other masters run already, their leader stays.
bool ClusterStarter::wants_first_to_lead(NodeId leader) {
  const bool is_whole_start = started_.size() == cluster_.masters.size() + cluster_.agents.size();
  return is_whole_start && leader != first_master() && ++transfers_ <= transfers_max;
}

Result<void> ClusterStarter::tell_leader(CliClient& client, const LeaderNews& news) {
  // The directories of masters that did not run already have the new addresses. The others learn
  // them here, through the log's list of members.
  std::vector<MemberAddress> edits;
  for (const Peer& peer : news.moved) edits.push_back({peer.id, peer.endpoint});
  if (!edits.empty()) {
    auto change = [&]() -> Result<void> {
      auto changed = client.master_api().change_members({.move = edits}).get();
      return changed ? Result<void>() : Result<void>(std::move(changed).error());
    };
    if (auto done = ask_until_done(change, "the masters' new ports"); !done) return done;
  }
  return {};
}

Result<void> ClusterStarter::give_up_other_agents(CliClient& client) {
  auto give_up_agents = [&]() -> Result<void> {
    auto known = client.agent_api().list().get();
    if (!known) return std::move(known).error();
    for (const AgentInfo& row : *known) {
      const bool is_own =
          std::any_of(cluster_.agents.begin(), cluster_.agents.end(),
                      [&](const LocalDaemon& agent) { return agent.endpoint == row.endpoint; });
      if (is_own || row.state == AgentPresence::gone) continue;
      auto done = client.agent_api().remove(row.id.value(), {.force = true}).get();
      if (!done) return std::move(done).error();
    }
    return {};
  };
  return ask_until_done(give_up_agents, "that the original's agents are not its own");
}

// Repeats a request until the time is over. Just after an election, the leader refuses much that it
// accepts a moment later.
Result<void> ClusterStarter::ask_until_done(const std::function<Result<void>()>& ask,
                                            const std::string& what) {
  while (true) {
    auto done = ask();
    if (done) return {};
    auto waited =
        pause(fmt::format("the leader did not take {} ({})", what, done.error().message()));
    if (!waited) return waited;
  }
}

// The masters refuse an agent that was declared gone. With a new directory, it is another agent.
bool ClusterStarter::is_gone(const std::vector<AgentInfo>& rows, const LocalDaemon& agent) const {
  const auto started = std::ranges::find(started_, &agent, &Started::daemon);
  if (started != started_.end() && started->is_new) return false;
  bool is_known = false;
  for (const AgentInfo& row : rows) {
    if (row.endpoint != agent.endpoint && row.hostname != agent.name) continue;
    if (row.state != AgentPresence::gone) return false;
    is_known = true;
  }
  return is_known;
}

Result<void> ClusterStarter::wait_for_agents(CliClient& client) {
  if (cluster_.agents.empty()) return {};
  say("waiting for " + count_of(cluster_.agents.size(), "agent"));
  std::size_t said = 0;
  while (true) {
    auto rows = client.agent_api().list().get();
    std::vector<std::string> missing;
    std::vector<std::string> gone;
    for (const LocalDaemon& agent : cluster_.agents) {
      if (rows && is_there(*rows, agent)) continue;
      (rows && is_gone(*rows, agent) ? gone : missing).push_back(agent.name);
    }
    const std::size_t there = cluster_.agents.size() - missing.size() - gone.size();
    if (there != said) {
      say(fmt::format("  {} of {} registered ({})", there, cluster_.agents.size(), elapsed()));
    }
    said = there;
    if (missing.empty() && std::ranges::all_of(*rows, has_address)) {
      for (const std::string& name : gone)
        say("note: " + name + " was declared gone, so it gets no tasks");
      for (const std::string& note : machine_notes(*rows, cluster_.directory)) say("note: " + note);
      return {};
    }
    auto waited =
        pause(missing.empty() ? "the agents have no addresses"
                              : fmt::format("{} {} not registered", fmt::join(missing, ", "),
                                            missing.size() == 1 ? "has" : "have"));
    if (!waited) return waited;
  }
}

// Waits a moment. Fails if the time is over or if a daemon that was started here has ended.
Result<void> ClusterStarter::pause(const std::string& what_is_missing) {
  for (const Started& one : started_) {
    if (!one.daemon->is_of_pool() && !is_alive(one.daemon->process)) return describe_end(one);
  }
  if (Clock::now() >= until_) {
    return Error{Errc::timed_out, fmt::format("{} after {}; logs are in {}", what_is_missing,
                                              elapsed(), shell_word(cluster_.directory + "/log"))};
  }
  wait_for_end({started_.front().daemon->process}, Clock::now() + poll_pause);
  return {};
}

Error ClusterStarter::describe_end(const Started& one) const {
  const std::string log = cluster_.log_file_of(*one.daemon);
  const std::string why = last_error_in(log, one.log_begins);
  return {Errc::failed, fmt::format("{} ended{}{} (its log: {})", one.daemon->name,
                                    describe_status(one.daemon->process.pid),
                                    why.empty() ? "" : ": " + why, shell_word(log))};
}

// Asks each master, through the socket in its directory, why it does not serve.
std::string ClusterStarter::reasons_of_masters() const {
  std::string text;
  for (const LocalDaemon& master : cluster_.masters) {
    const auto node =
        CliClient::open(cluster_at(cluster_.directory_of(master)), answer_max, /*is_quiet=*/true);
    if (!node) continue;
    const auto status = (*node)->monitoring_api().node_status().get();
    if (!status || status->reason.empty()) continue;
    text += "\n  " + master.name + ": " + status->reason;
  }
  return text;
}

}  // namespace cluster::app

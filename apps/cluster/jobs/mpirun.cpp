// `cluster mpirun`: makes the members of a gang one world of Open MPI (docs/applications/gangs.md).
//
// Every member runs it. Rank 0 becomes `mpirun`, with a script in place of SSH. That script puts
// the command line of Open MPI's daemon into a file of another member, which waits for the file and
// runs the daemon. So the world needs neither masters nor agents once it has started.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <sstream>
#include <thread>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/text.hpp"
#include "input_file.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct MpirunArguments {
  std::vector<std::string> command;
  std::vector<std::string> options;
  std::string deliver_to;
};

// These files are in the sandbox.
constexpr const char* mpi_hosts_file = "./.cluster-mpi-hosts";
constexpr const char* mpi_ssh_file = "./.cluster-mpi-ssh";
constexpr const char* mpi_daemon_file = "./.cluster-mpi-daemon";
constexpr const char* mpi_previous_file = "./.cluster-mpi-previous";

constexpr Duration mpi_poll_interval = std::chrono::milliseconds(200);
constexpr Duration mpi_outage_max = std::chrono::minutes(2);  // It applies only at the start.
constexpr Duration mpi_report_time = std::chrono::seconds(10);

// The job's own value stays.
void set_default_variable(const std::string& name, const std::string& value) {
  ::setenv(name.c_str(), value.c_str(), 0);
}

// Returns the interface at which the peers reach this member; empty if none has that address.
std::string interface_of_rank(const std::string& rank) {
  std::string address = environment_variable("CLUSTER_ADDRESS");
  std::istringstream peers(environment_variable("CLUSTER_PEERS"));
  std::size_t index = 0;
  for (std::string peer; std::getline(peers, peer, ','); ++index) {
    if (std::to_string(index) == rank) address = peer.substr(0, peer.rfind(':'));
  }
  in_addr wanted{};
  ifaddrs* all = nullptr;
  if (::inet_pton(AF_INET, address.c_str(), &wanted) != 1 || ::getifaddrs(&all) != 0) return {};
  std::string name;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    if (reinterpret_cast<const sockaddr_in*>(one->ifa_addr)->sin_addr.s_addr == wanted.s_addr)
      name = one->ifa_name;
  }
  ::freeifaddrs(all);
  return name;
}

// `mpirun` sends its directory, command and OMPI_* variables to all ranks. So what differs between
// members is in CLUSTER_MPI_COMMAND, which each rank inherits from its own daemon.
Result<void> prepare_mpi_member(const std::string& rank, const std::vector<std::string>& command) {
  std::error_code error;
  std::string script = "cd " + shell_word(std::filesystem::current_path(error).string());
  if (error) return Error{Errc::not_found, "the working directory: " + error.message()};
  // Open MPI would also try bridges, which may have the same address on every machine.
  if (const std::string name = interface_of_rank(rank); !name.empty()) {
    const auto is_chosen = [](const std::string& prefix) {
      return !environment_variable((prefix + "_include").c_str()).empty() ||
             !environment_variable((prefix + "_exclude").c_str()).empty();
    };
    if (!is_chosen("OMPI_MCA_oob_tcp_if"))
      set_default_variable("OMPI_MCA_oob_tcp_if_include", name);
    // The daemons of Open MPI 5 never use loopback.
    if (!is_chosen("PRTE_MCA_prte_if") && name != "lo")
      set_default_variable("PRTE_MCA_prte_if_include", name);
    if (!is_chosen("OMPI_MCA_btl_tcp_if"))
      script += " && export OMPI_MCA_btl_tcp_if_include=" + shell_word(name);
  }
  script += " && exec";
  for (const std::string& word : command) script += " " + shell_word(word);
  ::setenv("CLUSTER_MPI_COMMAND", script.c_str(), 1);
  const std::string sandbox = environment_variable("CLUSTER_SANDBOX");
  set_default_variable("TMPDIR", sandbox);  // Daemons on one machine must not share their files.
  set_default_variable("OMPI_MCA_if_base_do_not_resolve", "1");  // The hosts are not in DNS.
  // Open MPI knows nothing of other tasks, and would bind all ranks to the first core.
  set_default_variable("OMPI_MCA_hwloc_base_binding_policy", "none");
  set_default_variable("PRTE_MCA_hwloc_default_binding_policy", "none");
  if (::chdir(sandbox.c_str()) != 0) return failure_of_system("cannot enter " + sandbox);
  return {};
}

int run_mpi_daemon() {
  const auto read_or = [](const char* path, const std::string& missing) {
    const auto text = read_bytes(path);
    return text ? *text : missing;
  };
  // A delivery is repeated if its response was lost, and a script may start several worlds.
  const std::string previous = read_or(mpi_previous_file, "");
  std::string command;
  while ((command = read_or(mpi_daemon_file, previous)) == previous)
    std::this_thread::sleep_for(mpi_poll_interval);
  if (const auto noted = replace_file(mpi_previous_file, command); !noted)
    return fail(noted.error());
  if (run_tool({"/bin/sh", "-c", command})) return 0;
  complain("Open MPI's daemon has failed; see also the output of rank 0");
  // The first failure stops the gang, and only rank 0 knows the program's exit code.
  std::this_thread::sleep_for(mpi_report_time);
  return 1;
}

Result<std::unique_ptr<CliClient>> open_mpi_client() {
  ConnectOptions options;
  options.timeout = mpi_outage_max;
  return CliClient::open(options);
}

// Like SSH, this joins the words to one command for a shell.
Result<void> deliver_mpi_daemon(const std::string& task, const std::vector<std::string>& words) {
  std::string line;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i] == "--daemonize") continue;  // The member waits for the daemon's end.
    if (i + 2 < words.size() && words[i].ends_with("mca") &&
        words[i + 1].ends_with("_if_include")) {
      i += 2;  // The member's interface may have another name.
      continue;
    }
    line += words[i] + " ";
  }
  // The daemon of Open MPI 5 detaches by default.
  if (std::ranges::count(words, "--prtemca") > 0) line += "--leave-session-attached";
  const auto client = open_mpi_client();
  if (!client) return client.error();
  const std::string script =
      fmt::format(R"(cd "$CLUSTER_SANDBOX" && printf %s "$1" >{0}.$$ && command -p mv {0}.$$ {0})",
                  mpi_daemon_file);
  const auto deadline = std::chrono::steady_clock::now() + mpi_outage_max;
  while (true) {
    const auto done = (*client)->exec_api().run(task, {"/bin/sh", "-c", script, "sh", line}).get();
    if (done && done->exit == TaskExit{}) return {};
    if (done) return Error{Errc::failed, fmt::format("in task {}: {}", task, done->error.view())};
    const Errc code = done.error().code;
    const bool may_pass = code == Errc::unreachable || code == Errc::no_leader ||
                          code == Errc::overloaded || code == Errc::timed_out;
    if (!may_pass || std::chrono::steady_clock::now() > deadline) return done.error();
    std::this_thread::sleep_for(mpi_poll_interval);
  }
}

// Returns the tasks of this gang by rank, once all of them run. An image pull may take any time.
Result<std::vector<JobTaskInfo>> await_mpi_members() {
  const auto client = open_mpi_client();
  if (!client) return client.error();
  std::vector<JobTaskInfo> members;
  while (true) {
    const auto job =
        (*client)->job_api().get(environment_variable("CLUSTER_JOB"), {.tasks = true}).get();
    if (!job) return job.error();
    const std::string name = environment_variable("CLUSTER_STAGE");
    const auto stage = std::ranges::find(job->stages, name, &StageInfo::name);
    if (stage == job->stages.end()) return Error{Errc::not_found, "the job has no stage " + name};
    members = stage->tasks;
    if (std::ranges::count(members, JobTaskState::waiting, &JobTaskInfo::state) == 0) break;
    std::this_thread::sleep_for(mpi_poll_interval);
  }
  for (std::size_t rank = 1; rank < members.size();) {
    const auto task = (*client)->task_api().get(members[rank].task).get();
    if (!task) return task.error();
    if (is_terminal(task->info.state)) {
      return Error{Errc::not_found,
                   fmt::format("rank {} has ended; every member must run `cluster mpirun`", rank)};
    }
    if (task->info.state == TaskState::running) {
      ++rank;
    } else {
      std::this_thread::sleep_for(mpi_poll_interval);
    }
  }
  return members;
}

// Each member is a host of its own, also if it shares a machine with others.
Result<void> write_mpi_hosts(const std::vector<JobTaskInfo>& members) {
  std::string hosts = "localhost slots=1\n";
  std::string script = "case $1 in\n";
  for (std::size_t rank = 1; rank < members.size(); ++rank) {
    hosts += fmt::format("rank-{} slots=1\n", rank);
    script += fmt::format("rank-{}) task={};;\n", rank, shell_word(members[rank].task));
  }
  std::error_code error;
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", error).string();
  script += fmt::format("esac\nshift\nexec {} mpirun --deliver-to \"$task\" -- \"$@\"\n",
                        error ? "cluster" : shell_word(program));
  if (auto written = replace_file(mpi_hosts_file, hosts); !written) return written;
  return replace_file(mpi_ssh_file, script);
}

int become_mpirun(const std::vector<std::string>& options) {
  const auto members = await_mpi_members();
  if (!members) return fail(members.error());
  if (const auto written = write_mpi_hosts(*members); !written) return fail(written.error());
  set_default_variable("SHELL", "/bin/sh");  // Open MPI warns if the user has no login shell.
  // Hierarchical collectives gain nothing with one rank per host, and crash Open MPI 5 if members
  // have the same host name.
  set_default_variable("OMPI_MCA_coll", "^han");
  // These are the names of Open MPI 4 and 5.
  for (const std::string prefix : {"OMPI_MCA_plm_rsh_", "PRTE_MCA_plm_ssh_"}) {
    ::setenv((prefix + "agent").c_str(), fmt::format("/bin/sh {}", mpi_ssh_file).c_str(), 1);
    ::setenv((prefix + "no_tree_spawn").c_str(), "1", 1);
    set_default_variable(prefix + "pass_environ_mca_params", "0");
    set_default_variable(prefix + "num_concurrent", "4");  // Each delivery needs memory here.
  }
  std::vector<std::string> words{"mpirun", "--allow-run-as-root", "--wdir", "/"};
  words.insert(words.end(), {"--hostfile", mpi_hosts_file, "-n", std::to_string(members->size())});
  words.insert(words.end(), options.begin(), options.end());
  words.insert(words.end(), {"/bin/sh", "-c", "eval \"$CLUSTER_MPI_COMMAND\""});
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  ::execvp(arguments.front(), arguments.data());
  complain(failure_of_system("cannot run mpirun").context +
           "; install Open MPI on the agents or in the image, or add it to the job's PATH");
  return 127;
}

int cmd_mpirun(const MpirunArguments& arguments) {
  const std::string rank = environment_variable("CLUSTER_INDEX");
  if (rank.empty() || environment_variable("WORLD_SIZE").empty() ||
      environment_variable("CLUSTER_IDENTITY").empty()) {
    return fail(
        Error{Errc::invalid_argument,
              "mpirun must be the command of a batch with gang = true and identity = true"});
  }
  if (!arguments.deliver_to.empty()) {
    const auto delivered = deliver_mpi_daemon(arguments.deliver_to, arguments.command);
    return delivered ? 0 : fail(delivered.error());
  }
  if (const auto prepared = prepare_mpi_member(rank, arguments.command); !prepared)
    return fail(prepared.error());
  return rank == "0" ? become_mpirun(arguments.options) : run_mpi_daemon();
}

}  // namespace

void add_mpirun(CliCommand program) {
  const auto arguments = std::make_shared<MpirunArguments>();
  const CliCommand command =
      program.add("mpirun", "In the tasks of a gang: run a program as one world of Open MPI",
                  [arguments] { return cmd_mpirun(*arguments); });
  command.option("command", arguments->command, "The program, and all words after it").required();
  command
      .option("--option", arguments->options,
              "An argument for Open MPI's mpirun, as in --option=--tag-output; may be repeated")
      .one_at_a_time();
  command
      .option("--deliver-to", arguments->deliver_to,
              "Open MPI uses this in place of SSH, to start its daemon in this task")
      .not_empty();
  command.footer(
      "Examples:\n"
      "  cluster mpirun -- ./solver input.dat      # as the command of a job\n\n"
      "The job needs gang = true and identity = true. Each member runs one rank, in its own\n"
      "directory and limits. Rank 0 has the output of all ranks, and mpirun's exit code.");
}

}  // namespace cluster::app

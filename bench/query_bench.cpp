// Measures the longest pause of the leader's node thread while it answers every kind of query, over
// the native protocol and HTTP, and accepts large jobs. That thread also keeps the leadership.
//
//   query_bench [--scale 10] [--dir DIR]
//
// Scale 1 is a usual cluster: 100 simulated agents, a service of 100 instances, 100 waiting jobs of
// different sizes, 10 schedules, an array with 3,000 inputs, one with 100,000 numbers, and a graph
// of 100 stages. Prints one JSON line for each request, and a last one with the longest pauses,
// beside that of an idle leader. `cpu_ms` says more than `pause_ms` if other programs run.
#include <arpa/inet.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>

#include "api/jobfile/job_file.hpp"
#include "api/wire/admin_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "bench/log/processes.hpp"
#include "bench/query/pause_probe.hpp"
#include "bench/run_directory.hpp"
#include "bench/service/cluster.hpp"
#include "cluster/gateway.hpp"
#include "cluster/node.hpp"

using namespace cluster;
using namespace bench;

namespace {

Result<wire::DeployRequest> read_job_text(std::string_view text) {
  auto file = jobfile::parse_job_file(text, "job", jobfile::JobUse::submit);
  if (!file) return std::move(file).error();
  file->job.id = JobId(file->job.name);
  return wire::DeployRequest{
      .job = file->job, .settings = file->service, .schedule = file->schedule};
}

wire::DeployRequest request_of(const std::string& text) {
  auto request = read_job_text(text);
  if (!request) give_up(request.error().message());
  return *std::move(request);
}

// The service leaves 1 cpu of each agent, so tasks with these lines wait.
constexpr const char* waiting_task = "shell = 'true'\ncpus = 2\n";

std::string job_text(const std::string& name, const std::string& more) {
  return "name = '" + name + "'\n" + waiting_task + more + "\n";
}

std::string inputs_text(const std::string& name, std::uint32_t count) {
  std::string list;
  for (std::uint32_t i = 0; i < count; ++i)
    list += "'images/part-" + std::to_string(i) + ".png',\n";
  return job_text(name, "inputs = [" + list + "]");
}

std::string graph_text(const std::string& name, std::uint32_t stages) {
  std::string text = "name = '" + name + "'\n";
  for (std::uint32_t i = 0; i < stages; ++i) {
    text += "[[stage]]\n" + job_text("s" + std::to_string(i), i % 2 == 0 ? "" : "after = ['s0']");
  }
  return text;
}

std::string service_text(const std::string& command, std::uint32_t instances) {
  return "name = 'web'\nkind = 'service'\ncpus = 3\nshell = '" + command +
         "'\ninstances = " + std::to_string(instances);
}

// Sends GET, or POST if there is a body, and reads the whole response.
void send_http(std::uint16_t port, const std::string& path, const std::string& body) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const std::string request =
      (body.empty() ? "GET " : "POST ") + path +
      " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nX-Cluster-Request: 1\r\nContent-Type: "
      "application/json\r\nContent-Length: " +
      std::to_string(body.size()) + "\r\n\r\n" + body;
  const int file = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (file < 0 ||
      ::connect(file, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::send(file, request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request)) {
    give_up("cannot send " + path);
  }
  std::string response;
  std::array<char, 65'536> buffer{};
  for (ssize_t size = 0; (size = ::recv(file, buffer.data(), buffer.size(), 0)) > 0;) {
    response.append(buffer.data(), static_cast<std::size_t>(size));
  }
  ::close(file);
  if (!response.starts_with("HTTP/1.1 2")) give_up(path + ": " + response.substr(0, 600));
}

class QueryBench {
 public:
  QueryBench(const std::string& directory, std::uint32_t scale)
      : scale_(scale), node_(open(directory)) {}

  void run() {
    fill();
    measure("idle", [] { ::sleep(2); });
    const Pause idle = std::exchange(longest_, {});
    submit_large_jobs();
    const Pause submits = std::exchange(longest_, {});
    query_natively();
    query_by_http();
    std::printf(
        "{\"bench\":\"query_pause_max\",\"scale\":%u,\"idle_ms\":%.1f,\"query_ms\":%.1f,\"submit_"
        "ms\":%.1f,"
        "\"query_cpu_ms\":%.1f,\"submit_cpu_ms\":%.1f,\"target\":{\"query_ms\":50,\"submit_ms\":50}"
        "}\n",
        scale_, idle.wall_ms, longest_.wall_ms, submits.wall_ms, longest_.cpu_ms, submits.cpu_ms);
  }

 private:
  Node open(const std::string& directory) {
    NodeOptions options{.directory = directory, .listen = endpoint_, .version = "bench"};
    options.opens_socket = false;
    options.agent_timeout = std::chrono::hours(1);
    options.gateway =
        mesos_gateway({.listen = {"127.0.0.1", ports_[1]}, .read_job = read_job_text});
    options.log.cluster = ClusterUid(1);
    options.log.self = NodeId(1);
    options.log.members = {{NodeId(1), endpoint_}};
    auto node = Node::open(master_, std::move(options));
    if (!node) give_up(node.error().message());
    return *std::move(node);
  }

  // Repeats the request while a new master has not raised the format of its state.
  void ask(const wire::AdminBody& request) {
    wait_until("the master accepts a request", [&] {
      const auto answer = client_.ask(request, std::chrono::minutes(5)).get();
      const auto* failure = answer ? answer->get_if<wire::Failure>() : nullptr;
      if (answer && failure == nullptr) return true;
      const Error& error = answer ? failure->error : answer.error();
      if (error.code != Errc::unsupported) give_up(error.message());
      return false;
    });
  }

  void fill() {
    const std::uint32_t count = 100 * scale_;
    const Resources machine = *Resources::parse("cpus:4;mem:65536");
    for (std::uint32_t i = 0; i < count; ++i)
      agents_.add(AgentId("a" + std::to_string(i)), machine);
    wait_until("the agents register", [&] { return agents_.registered() == count; });
    ask(request_of(service_text("first", count)));
    wait_until("the service runs", [&] { return agents_.started() >= count; });
    for (std::uint32_t i = 1; i <= count; ++i) {
      const std::string number = std::to_string(i);
      ask(wire::SubmitJobRequest{request_of(job_text("job-" + number, "mem = " + number)).job});
      if (i % 10 == 0) ask(request_of(job_text("yearly-" + number, "schedule = '0 0 1 1 *'")));
    }
  }

  void measure(const std::string& name, const std::function<void()>& work) {
    double seconds = 0;
    const Pause pause = longest_pause(master_.host(), [&] {
      const auto begun = std::chrono::steady_clock::now();
      work();
      seconds = seconds_since(begun);
      ::usleep(30'000);  // A request may leave work for the next round of the job scheduler.
    });
    longest_.add(pause);
    std::printf(
        "{\"bench\":\"query_pause\",\"request\":\"%s\",\"pause_ms\":%.1f,\"cpu_ms\":%.1f,"
        "\"response_ms\":%.0f}\n",
        name.c_str(), pause.wall_ms, pause.cpu_ms, seconds * 1e3);
  }
  void native(const std::string& name, const wire::AdminBody& request) {
    measure(name, [&] { ask(request); });
  }
  void http(const std::string& path, const std::string& body = {}) {
    measure(path, [&] { send_http(ports_[1], path, body); });
  }

  void submit_large_jobs() {
    const std::uint32_t numbers = std::min(100'000 * scale_, rules::array_tasks_max);
    for (const std::string& text :
         {inputs_text("inputs", 3'000 * scale_), graph_text("graph", 100 * scale_),
          job_text("numbers", "array = '1-" + std::to_string(numbers) + "'"),
          job_text("gang", "gang = true\ninstances = " + std::to_string(16 * scale_))}) {
      const JobSpec job = request_of(text).job;
      native("submit " + job.name, wire::SubmitJobRequest{job});
    }
    http("/cluster/v1/jobs", inputs_text("posted", 3'000 * scale_));
  }

  void query_natively() {
    native("status", wire::GetStatus{});
    native("metrics", wire::GetMetrics{});
    native("members", wire::GetMembers{});
    native("agents", wire::GetAgents{});
    native("frameworks", wire::GetFrameworks{});
    native("roles", wire::GetRoles{});
    native("reservations", wire::GetBookings{});
    native("jobs", wire::GetJobs{});
    native("tasks", wire::GetTasks{});
    native("task", wire::GetTask{{jobs_framework(), TaskId("inputs.main.0.1")}});
    native("services", wire::GetServices{.volumes = true});
    native("instances", wire::GetInstances{});
    native("schedules", wire::GetSchedules{});
    native("changes", wire::GetChanges{});
    native("secrets", wire::GetSecrets{});
    native("permissions", wire::GetAccess{});
    native("check permission", wire::CheckAccess{});
    native("audit", wire::GetAudit{.limit = 1'000 * scale_});
    for (const std::string job : {"inputs", "numbers", "graph", "gang"}) {
      native("job " + job, wire::GetJob{.job = JobId(job)});
      native("why " + job, wire::GetExplanation{job});
    }
    native("why web", wire::GetExplanation{"web"});
    native("plan inputs",
           wire::PlanRequest{.deploy = request_of(inputs_text("planned", 3'000 * scale_))});
    native("plan drain", wire::PlanRequest{.drain = {"a0"}});
  }

  void query_by_http() {
    for (const std::string path : {"overview",       "agents",
                                   "agents/a0",      "frameworks",
                                   "tasks",          "tasks/jobs/inputs.main.0.1",
                                   "jobs",           "jobs/inputs",
                                   "jobs/numbers",   "jobs/graph",
                                   "why/inputs",     "services",
                                   "services/web",   "services/web/instances",
                                   "schedules",      "roles",
                                   "reservations",   "demand",
                                   "audit",          "grants",
                                   "tokens",         "changes",
                                   "metrics/history"}) {
      http("/cluster/v1/" + path);
    }
    http("/cluster/v1/plan", graph_text("planned", 100 * scale_));
    http("/cluster/v1/jobs?check=1", inputs_text("checked", 3'000 * scale_));
    for (const char* path :
         {"/metrics", "/master/state", "/master/tasks", "/master/slaves", "/metrics/snapshot",
          "/v2/apps", "/v2/tasks", "/v2/queue", "/v1/scheduler/jobs"}) {
      http(path);
    }
    http("/api/v1", R"({"type":"GET_STATE"})");
  }

  const std::uint32_t scale_;
  const std::vector<std::uint16_t> ports_ = free_ports(2);
  const Endpoint endpoint_{"127.0.0.1", ports_[0]};
  Runtime master_ = Runtime::threads({.security = Insecure{}, .deliver_on_node_thread = true});
  Runtime clients_ = Runtime::threads({.security = Insecure{}});
  Node node_;
  admin::Client client_{clients_.host(), {endpoint_}};
  SimulatedAgents agents_{clients_, {endpoint_}};
  Pause longest_;
};

}  // namespace

int main(int argc, char** argv) {
  long scale = 10;
  std::string parent = "/tmp";
  for (int i = 1; i < argc; i += 2) {
    const std::string flag = argv[i];
    if ((flag != "--scale" && flag != "--dir") || i + 1 == argc)
      give_up("usage: query_bench [--scale 10] [--dir DIR]");
    if (flag == "--dir") parent = argv[i + 1];
    if (flag == "--scale") scale = std::strtol(argv[i + 1], nullptr, 10);
  }
  if (scale < 1 || scale > 40) give_up("--scale is a number from 1 to 40");
  const std::string directory = make_run_directory(parent, "query_bench");
  clean_up_on_signals(directory);
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  QueryBench(directory + "/master", static_cast<std::uint32_t>(scale)).run();
  std::filesystem::remove_all(directory);
  return 0;
}

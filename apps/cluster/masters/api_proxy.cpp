// Each proxy has a file in the user's state directory, with its process and a hash of
// whom it acts for. The file outlives the proxy, so that its successor takes the same port and the
// variables of open shells stay valid.
#include "api_proxy.hpp"

#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "cluster/mesos_proxy.hpp"
#include "cluster/text.hpp"
#include "input_file.hpp"
#include "local_cluster.hpp"
#include "process.hpp"
#include "signals.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ProxyCommand {
  ConnectOptions client;
  MesosProxyOptions proxy;
  bool stops = false;
  std::vector<std::string> given;
};

struct ProxyRecord {
  std::string key;
  Process process;
  std::uint16_t port = 0;
};

std::string proxy_directory() { return chosen_directory("") + "-proxies"; }

Result<void> make_proxy_directory() {
  std::error_code failure;
  std::filesystem::create_directories(proxy_directory(), failure);
  if (!failure)
    std::filesystem::permissions(proxy_directory(), std::filesystem::perms::owner_all, failure);
  if (!failure) return {};
  return Error{Errc::storage, "cannot create " + proxy_directory() + ": " + failure.message()};
}

std::vector<ProxyRecord> proxy_records() {
  std::vector<ProxyRecord> records;
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(proxy_directory(), ignored)) {
    if (file.path().extension() != ".proxy") continue;
    const auto text = read_bytes(file.path());
    std::istringstream fields(text ? *text : std::string());
    ProxyRecord one;
    if (fields >> one.key >> one.process.pid >> one.process.start_time >> one.port)
      records.push_back(one);
  }
  return records;
}

// A context keeps its key through renewals, and gets another one at a login after a revocation.
std::string context_key_of(const FoundCluster& cluster) {
  if (cluster.context.empty()) return {};
  const auto key = read_bytes(cluster.certificates + "/key.pem");
  return key ? *key : std::string();
}

// Containers may share the home directory, so the key has the network namespace.
Result<std::string> proxy_key_of(const CliClient& client) {
  const auto caller = client.access_api().who_am_i().get();
  if (!caller) return caller.error();
  const FoundCluster& cluster = client.found();
  std::error_code ignored;
  const std::string text = fmt::format(
      "{}\n{}\n{}\n{}\n{}\n{}",
      cluster.context.empty() ? to_string(cluster.masters.front()) : context_key_of(cluster),
      caller->principal, cluster.token, cluster.token_file, cluster.project,
      std::filesystem::read_symlink("/proc/self/ns/net", ignored).string());
  return fmt::format("{:016x}", std::hash<std::string>()(text));
}

// Everybody can read a process' arguments, so the token is in `token_file`.
std::vector<std::string> proxy_arguments(const FoundCluster& cluster, const ConnectOptions& options,
                                         std::uint16_t port, const std::string& token_file) {
  std::vector<std::string> words{"apis", "proxy", fmt::format("--port={}", port)};
  const auto add = [&](const char* name, const std::string& value) {
    if (!value.empty()) words.push_back(fmt::format("--{}={}", name, value));
  };
  add("master", options.masters);
  add("socket", options.socket);
  add("dir", options.directory);
  add("context", cluster.context.empty() ? options.context : cluster.context);
  add("project", cluster.project);
  add("token", token_file);
  add("certs", options.security.directory);
  add("cert", options.security.chain);
  add("key", options.security.key);
  add("ca", options.security.authorities);
  if (options.security.insecure) words.emplace_back("--insecure");
  return words;
}

// The proxy ends by itself if it reaches no leader in time.
Result<Endpoint> spawn_proxy(const std::vector<std::string>& arguments, const std::string& log) {
  ::unlink(log.c_str());
  const auto process = spawn_detached(arguments, ".", log);
  if (!process) return process.error();
  while (!wait_for_end({*process}, std::chrono::steady_clock::now() + std::chrono::milliseconds(10))
              .empty()) {
    for (const ProxyRecord& record : proxy_records()) {
      if (record.process.pid == process->pid && is_alive(record.process))
        return Endpoint{"127.0.0.1", record.port};
    }
  }
  const auto output = read_bytes(log);
  return Error{Errc::failed, fmt::format("the proxy did not start:\n{}",
                                         output ? without_spaces(*output) : std::string_view())};
}

int stop_proxies(const ProxyCommand& options) {
  for (const std::string& name : options.given) {
    if (name != "--stop" && name != "--port")
      return fail({Errc::invalid_argument,
                   "--stop ends all your proxies, or the one at --port; leave out " + name});
  }
  std::vector<Process> stopped;
  for (const ProxyRecord& record : proxy_records()) {
    if (!is_alive(record.process) || (options.proxy.port != 0 && options.proxy.port != record.port))
      continue;
    send_signal(record.process, SIGTERM);
    stopped.push_back(record.process);
    fmt::print("stopped the proxy at 127.0.0.1:{}\n", record.port);
  }
  end_all(stopped, std::chrono::seconds(5));
  if (stopped.empty()) std::puts("no such proxy runs");
  return 0;
}

int run_proxy(const ProxyCommand& options) {
  SignalWait signals;  // Before any thread starts.
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto key = proxy_key_of(**client);
  if (!key) return fail(key.error());
  const auto proxy = MesosProxy::start(**client, options.proxy);
  if (!proxy) return fail(proxy.error());
  const std::uint16_t port = proxy->endpoint().port;
  const std::string record = fmt::format("{}/{}-{}.proxy", proxy_directory(), *key, port);
  auto noted = make_proxy_directory();
  if (noted)
    noted = replace_file(record, fmt::format("{} {} {} {}\n", *key, ::getpid(),
                                             start_time_of(::getpid()).value_or(0), port));
  if (!noted) return fail(noted.error());
  fmt::print("serving Mesos, Marathon and Chronos at http://127.0.0.1:{}\n", port);
  std::fflush(stdout);
  // It must not keep the credentials of a context or local cluster that is removed or replaced.
  const std::string& folder = (*client)->found().certificates;
  const bool has_folder = path_exists(folder);
  const std::string identity = context_key_of((*client)->found());
  while (signals.wait(std::chrono::seconds(1)) == 0) {
    if (!path_exists(record) || (has_folder && !path_exists(folder)) ||
        identity != context_key_of((*client)->found()))
      break;
  }
  return 0;
}

}  // namespace

Result<Endpoint> find_or_start_proxy(const CliClient& client, const ConnectOptions& options,
                                     std::uint16_t port) {
  const auto key = proxy_key_of(client);
  if (!key) return key.error();
  if (const auto made = make_proxy_directory(); !made) return made.error();
  const std::string base = proxy_directory() + "/" + *key;
  // Shells that start together share one proxy.
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> lock(
      std::fopen((base + ".lock").c_str(), "ae"), std::fclose);
  if (!lock || ::flock(::fileno(lock.get()), LOCK_EX) != 0)
    return failure_of_system(base + ".lock");
  std::uint16_t chosen = port;
  for (const ProxyRecord& record : proxy_records()) {
    if (record.key != *key || (port != 0 && port != record.port)) continue;
    const Endpoint endpoint{"127.0.0.1", record.port};
    if (is_alive(record.process)) return endpoint;
    if (check_can_listen(endpoint)) chosen = record.port;
  }
  const std::string token_file = options.token.empty() ? "" : base + ".token";
  if (!token_file.empty()) {
    if (const auto saved = replace_file(token_file, client.found().token); !saved)
      return saved.error();
  }
  auto started =
      spawn_proxy(proxy_arguments(client.found(), options, chosen, token_file), base + ".log");
  if (!token_file.empty()) ::unlink(token_file.c_str());
  return started;
}

void add_api_proxy(CliCommand apis) {
  const auto options = std::make_shared<ProxyCommand>();
  const CliCommand command =
      apis.add("proxy", "Let your Mesos clients connect without TLS or tokens, until SIGTERM",
               [options] { return options->stops ? stop_proxies(*options) : run_proxy(*options); });
  command.number("--port", options->proxy.port, "Its port at 127.0.0.1; default: a free one", 0,
                 65535);
  command.flag("--stop", options->stops, "End all your proxies, or the one at --port");
  add_client(command, options->client);
  command.note_given(options->given);
  command.footer(
      "Examples:\n  cluster apis proxy --port 5050\n  cluster apis proxy --stop\n\n"
      "`cluster apis env mesos` starts it in the background. It refuses other users of this "
      "machine.");
}

}  // namespace cluster::app

#include "daemon.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "client.hpp"
#include "cluster/certificates.hpp"
#include "cluster/credentials.hpp"
#include "cluster/runtime.hpp"
#include "daemon_log.hpp"
#include "host_name.hpp"
#include "local/local_provider.hpp"
#include "program_version.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// Warns of the certificate of a user, or for a master that of an agent: other daemons would close
// every connection without a reason that they could show. A daemon that needs none of them works.
void warn_of_role(const Security& security, bool is_master) {
  const Tls* tls = std::get_if<Tls>(&security);
  if (tls == nullptr) return;
  const auto certificates = tls->certificates->certificates();
  if (!certificates) return;
  const auto facts = parse_certificate((*certificates)->chain);
  if (!facts) return;
  for (const std::string& name : facts->names) {
    const bool is_client = name.starts_with("cluster:client:");
    if (!is_client && !(is_master && name.starts_with("cluster:agent:"))) continue;
    complain(fmt::format(
        "this certificate is {} ({}), so other daemons may refuse it; make one with `cluster certs "
        "{}`",
        is_client ? "a user's" : "an agent's", name,
        is_master ? "member DIR --id N --host HOST" : "agent DIR --name NAME --host HOST"));
  }
}

void complete_agent(AgentOptions& agent) {
  std::error_code ignored;
  agent.confinement.program = std::filesystem::read_symlink("/proc/self/exe", ignored);
  // Frameworks of Mesos connect to the host name that they are told.
  if (agent.attributes.contains("hostname")) return;
  const std::optional<bool> is_known = resolves(agent.hostname);
  if (is_known == false) agent.attributes["hostname"] = own_host_name();
  if (is_known.has_value() || agent.hostname.empty()) return;
  complain(fmt::format(
      "no name server has confirmed the host name {}, to which frameworks will connect; if it does "
      "not exist, give the right one with `--attribute hostname=NAME`",
      agent.hostname));
}

Result<NodeOptions> daemon_node_options(const ConfiguredNode& configured,
                                        const Security& security) {
  const Tls* tls = std::get_if<Tls>(&security);
  auto options = configured.options(tls == nullptr ? Tls() : *tls);
  if (!options) return options;
  if (options->agent) complete_agent(*options->agent);
  options->version = program_version();
  options->machine_providers = [directory = options->directory](const std::string& name) {
    return find_machine_provider(directory, name);
  };
  return options;
}

bool has_room_for_log(const std::string& directory) {
  constexpr unsigned bytes_needed = 32 << 20;
  std::error_code error;
  if (std::filesystem::space(directory, error).available < bytes_needed) return false;
  // Only an allocation shows whether a quota of the file system or a lack of inodes is in the way.
  const int file = ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  const int code = file < 0 ? errno : ::posix_fallocate(file, 0, bytes_needed);
  if (file >= 0) ::close(file);
  return code != ENOSPC && code != EDQUOT;
}

// Waits like `SignalWait::wait`, but returns none once the directory has room for the log again.
std::optional<int> wait_for_space(SignalWait& signals, const std::string& directory,
                                  const std::atomic<bool>& is_asked_to_stop) {
  while (!is_asked_to_stop) {
    const int signal = signals.wait(std::chrono::seconds(3));
    if (signal != 0 || is_asked_to_stop) return signal;
    if (has_room_for_log(directory)) return std::nullopt;
  }
  return 0;
}

}  // namespace

void add_daemon_security(CliCommand command, DaemonOptions& options) {
  add_security(command, options.security);
  command
      .flag("--adopt", options.adopts,
            "Copy the certificate of --certs to --dir, where the cluster renews it; see `cluster "
            "ca import`")
      .under("Security");
}

Result<void> use_identity(const std::string& directory, Enrollment adoption,
                          DaemonOptions& options) {
  const bool is_enrolled = Credentials::exist_in(directory);
  if (!is_enrolled && !options.adopts) return {};
  if (options.security.insecure) {
    return Error{Errc::invalid_argument,
                 "--insecure: the cluster manages a certificate for " + directory};
  }
  adoption.adopt = options.security.directory;
  if (!is_enrolled && adoption.adopt.empty())
    return Error{Errc::invalid_argument, "--adopt needs --certs DIR"};
  const auto credentials =
      is_enrolled ? Credentials::open(directory) : Credentials::enroll(directory, adoption);
  if (!credentials) return credentials.error();
  options.security.managed = credentials->tls();
  return {};
}

void add_log_level(CliCommand command, std::string& level) {
  command.option("--log-level", level, "Minimum log level: debug, info, warning, error")
      .one_of({"debug", "info", "warning", "error"})
      .shows_default();
}

Result<DnsServer> start_dns(const Client& client, const std::string& listen,
                            DnsServerOptions options) {
  auto endpoint = parse_endpoint(listen);
  if (!endpoint) return std::move(endpoint).error();
  options.listen = *std::move(endpoint);
  return DnsServer::start(client, options);
}

int run_daemon(const ConfiguredNode& configured, const DaemonOptions& daemon) {
  auto security = daemon_security(daemon.security);
  if (!security) return fail(security.error());
  auto options = daemon_node_options(configured, *security);
  if (!options) return fail(options.error());
  warn_of_role(*security, options->is_member);
  // Must come first, so that the signals are blocked in the runtime's threads too.
  SignalWait signals;
  DaemonLog sink;
  const auto fail_after_log = [&sink](const Error& why) {
    sink.flush();
    return fail(why);
  };
  const LogLevel log_level = configured.log_level;
  Logger logger(sink, "cluster", log_level);
  auto runtime = Runtime::threads({.security = *security,
                                   .log_sink = &sink,
                                   .log_level = log_level,
                                   .deliver_on_node_thread = true});
  const std::string& directory = configured.node.directory;
  const bool has_both_parts = options->is_member && options->agent;
  for (const std::string& warning : configured.warnings)
    logger.warning("check the settings", "why", warning);
  auto node = Node::open(runtime, *std::move(options));
  if (!node) return fail_after_log(node.error());

  std::atomic<bool> kill_tasks = false, failed = false, is_asked_to_stop = false,
                    lacks_space = false, has_bad_disk = false;
  node->on_stop_requested([&](bool kill) {
    kill_tasks = kill;
    is_asked_to_stop = true;
    signals.wake();
  });
  node->on_failed([&](const Error& error) {
    lacks_space = has_both_parts && error.code == Errc::disk_full;
    has_bad_disk = error.code == Errc::storage || error.code == Errc::read_only;
    failed = !lacks_space;
    logger.error(failed ? "cannot go on" : "the master waits for disk space; the agent continues",
                 "why", error.message());
    signals.wake();
  });
  // This client has its own runtime, so that large lists of instances do not delay the node.
  std::unique_ptr<CliClient> dns_client;
  std::optional<DnsServer> dns;
  if (configured.dns) {
    auto client =
        CliClient::open(cluster_at(directory), ClientOptions{}.timeout, /*is_quiet=*/true, &sink);
    if (!client) return fail_after_log(client.error());
    dns_client = *std::move(client);
    auto started = DnsServer::start(*dns_client, {.listen = *configured.dns});
    if (!started) return fail_after_log(started.error());
    dns.emplace(*std::move(started));
  }
  if (daemon.on_open) {
    if (auto ready = daemon.on_open(); !ready) return fail_after_log(ready.error());
  }
  int signal = signals.wait();
  // The other masters ask every second, and record why this one has stopped.
  if (has_bad_disk) signals.wait(std::chrono::seconds(2));
  if (failed) return 1;
  if (signal == 0 && lacks_space) {
    const auto ended = wait_for_space(signals, directory, is_asked_to_stop);
    if (!ended) return daemon_must_reopen;
    signal = *ended;
  }
  dns.reset();
  logger.info("stopping", "why", signal == 0 ? "asked by an operator" : "signal", "kill_tasks",
              kill_tasks.load());
  auto stopped = node->stop_agent(kill_tasks).get();
  if (!stopped) logger.warning("did not stop in order", "why", stopped.error().message());
  logger.info("stopped");
  return 0;
}

}  // namespace cluster::app

// `cluster create` and `cluster join`: enroll this machine, start its node, and wait until it
// serves.
#include "create.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>

#include "client.hpp"
#include "cluster/credentials.hpp"
#include "cluster/node_setup.hpp"
#include "daemons/setting_options.hpp"
#include "host_name.hpp"
#include "join_token.hpp"
#include "json.hpp"
#include "leave.hpp"
#include "local/cluster_starter.hpp"
#include "machine_node.hpp"
#include "network_warnings.hpp"
#include "node_unit.hpp"
#include "node_waiting.hpp"
#include "settings_change.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SetupCommand {
  SettingOptions given{NodeKind::machine};
  std::string directory;
  Enrollment enrollment;
  std::string token;
  std::string kind;
  Duration timeout = std::chrono::seconds(30);
  bool foreground = false;
  bool json = false;
};

bool is_any_address(const std::string& host) { return host.empty() || is_wildcard_host(host); }

bool hides_advertised_address(const NodeOptions& node) {
  const std::string& advertised = node.enrollment.advertise.host;
  return !is_any_address(node.listen.host) && !advertised.empty() && advertised != node.listen.host;
}

Result<Json> create_first_tokens(const Client& client) {
  Json tokens = Json::object();
  for (const JoinTokenOptions& wanted : std::vector<JoinTokenOptions>{
           {.kind = IdentityKind::master, .uses = 2},
           {.kind = IdentityKind::agent, .uses = 0},
           {.kind = IdentityKind::user, .user = "admin", .rights = {"admin"}}}) {
    const auto made = client.authority_api().create_join_token(wanted).get();
    if (!made) return made.error();
    tokens[std::string(cluster::word_of(wanted.kind))] = made->token;
  }
  return tokens;
}

std::string next_steps(const Json& tokens, const std::string& directory) {
  return fmt::format(
      "\nOn two more machines, so that the cluster survives the loss of a master:\n  sudo cluster "
      "join --as master {}\n"
      "On every other machine:\n  sudo cluster join {}\n"
      "On your own computer, as the administrator:\n  cluster login {}\n\n"
      "Keep these tokens secret. They expire in 24 hours, and work only while this machine is up.\n"
      "`cluster join-tokens create` prints more, which name all masters.\n\n"
      "Each master backs itself up into {}/backups. Copy {}/pki/secrets.key\n"
      "to a safe place now: no backup contains it, and a restore needs it.",
      tokens.value("master", ""), tokens.value("agent", ""), tokens.value("user", ""), directory,
      directory);
}

void warn_of_denied_ingress(const Client& client) {
  const auto routes = client.network_api().list_routes().get();
  if (!routes && routes.error().code == Errc::permission)
    complain("warning: the ingress serves nothing yet: " + routes.error().context);
}

class MachineSetup {
 public:
  MachineSetup(const SetupCommand& command, bool is_master)
      : command_(command),
        is_master_(is_master),
        uses_unit_(!command.foreground && can_install_unit()),
        directory_(command.directory) {}

  int run() {
    if (auto checked = check_directory(); !checked) return fail(checked.error());
    if (auto locked = directory_.begin_change(); !locked) return fail(locked.error());
    const bool was_unused = directory_.is_unused();
    if (auto enrolled = enroll(); !enrolled) {
      // If the key is left, the masters may know it, and the next attempt needs it.
      if (was_unused && !path_exists(directory_.path() + "/pki/key.pem"))
        static_cast<void>(directory_.remove());
      return fail(enrolled.error());
    }
    const int code = start();
    if (has_failed_ && !is_new_) undo_settings_change(directory_, change_, uses_unit_);
    if (has_served_ || !was_unused) return code;
    const auto undone = leave_cluster(directory_, {.deletes_data = true, .is_forced = true});
    complain(undone ? "the setup of this machine was undone" : sentence_of(undone.error()));
    if (undone && !command_.enrollment.token.empty()) {
      complain(
          "this attempt counts as a use of the token; if it is used up now, `cluster join-tokens "
          "create` prints another");
    }
    return code;
  }

 private:
  // `leave` deletes the whole directory, so it must have nothing else.
  Result<void> check_directory() const {
    const std::string& path = directory_.path();
    if (!directory_.is_unused() && !path_exists(directory_.options_path())) {
      const auto found = NodeDirectory::inspect(path);
      if (!command_.enrollment.create || !found || found->is_new)
        return Error{Errc::already_exists,
                     path + " is not empty; choose another directory with --dir"};
      if (command_.enrollment.secrets_key_file.empty()) {
        return Error{Errc::already_exists, path +
                                               " has a master's data; to continue a restored "
                                               "cluster, give its key with --secrets-key FILE"};
      }
    }
    return uses_unit_ ? check_unit_is_free(path) : Result<void>();
  }

  Result<void> enroll() {
    is_new_ = !Credentials::exist_in(directory_.path());
    std::vector<Endpoint> former_masters;
    if (const auto former = Credentials::open(directory_.path())) {
      if ((former->identity().kind == IdentityKind::master) != is_master_) {
        return Error{Errc::already_exists,
                     fmt::format("this machine is {0} already; join as {0} again, or first run "
                                 "`cluster leave`, which deletes its volumes",
                                 is_master_ ? "an agent" : "a master")};
      }
      former_masters = former->masters();
    }
    auto change = plan_settings_change(directory_, command_.given.words(), is_master_);
    if (!change) return std::move(change).error();
    change_ = *std::move(change);
    const NodeOptions& node = change_.configured.node;
    if (is_new_ && is_master_ && !command_.enrollment.create && hides_advertised_address(node)) {
      return Error{Errc::invalid_argument,
                   "a joining master announces the address of --listen; leave --listen out to use "
                   "another --advertise"};
    }
    if (directory_.is_unused()) {
      if (auto saved = change_.wanted.save(directory_.path()); !saved) return saved;
    }

    const auto credentials = command_.enrollment
                                 ? Credentials::enroll(directory_.path(), enrollment())
                                 : Credentials::open(directory_.path());
    if (!credentials) return credentials.error();
    identity_ = credentials->identity();
    if (is_new_ && node.agent && node.agent->hostname.empty() && !credentials->namesake().empty()) {
      complain(
          fmt::format("warning: agent {} has the host name {} too, so placement rules take both "
                      "for one machine; repeat this command with --hostname NAME",
                      credentials->namesake(), identity_.hostname));
    }
    endpoint_ = credentials->endpoint();
    const bool has_new_options = change_.wanted != change_.stored;
    // A node finds other masters by itself, unless all that it knows are gone.
    const bool knows_a_master =
        std::ranges::find_first_of(former_masters, credentials->masters()) != former_masters.end();
    is_changed_ = has_new_options || change_.wanted != change_.running || !knows_a_master;
    return has_new_options || !path_exists(directory_.options_path())
               ? change_.wanted.save(directory_.path())
               : Result<void>();
  }

  Enrollment enrollment() const {
    Enrollment wanted = command_.enrollment;
    if (!is_master_) return wanted;
    std::string host = setting_of(change_.wanted, "advertise");
    if (host.empty()) host = setting_of(change_.wanted, "listen");
    if (wanted.create && is_any_address(host)) host = own_address();
    wanted.advertise = {host, change_.configured.node.listen.port};
    return wanted;
  }

  int start() {
    const bool is_running = directory_.running_node().has_value();
    if (is_running && !has_unit_for(directory_.path())) uses_unit_ = false;
    if (!is_running) is_changed_ = true;
    if (uses_unit_) {
      const auto is_new_unit = start_unit(directory_.path(), /*restart=*/is_changed_);
      if (!is_new_unit) return fail(is_new_unit.error());
      is_changed_ |= *is_new_unit;
    } else if (!is_running) {
      return run_in_foreground();
    } else if (is_changed_) {
      complain("the node is running; restart it to apply the change");
    }
    const auto reported = report_when_serving();
    if (!reported && uses_unit_) print_unit_log();
    return reported ? 0 : fail(reported.error());
  }

  int run_in_foreground() {
    if (!command_.foreground)
      complain("the node runs in the foreground, because a service needs root and systemd");
    has_failed_ = true;  // Until the node is open.
    DaemonOptions daemon;
    daemon.on_open = [this]() -> Result<void> {
      auto reported = report_when_serving();
      if (!reported && is_new_) return reported;
      // A restarted node must keep running: the other masters may be waiting for it.
      if (!reported) complain(sentence_of(reported.error()));
      has_failed_ = false;
      directory_.end_change();
      return {};
    };
    return run_machine(directory_, change_.wanted, daemon);
  }

  // A firewall may let a new master call the leader, but not the leader call back.
  Result<void> check_reached_by_leader() const {
    const auto credentials = Credentials::open(directory_.path());
    if (!credentials) return credentials.error();
    std::vector<Endpoint> others = credentials->masters();
    std::erase(others, endpoint_);
    const auto client =
        CliClient::open({.masters = std::move(others), .security = credentials->tls()},
                        std::chrono::seconds(2), /*is_quiet=*/true);
    if (!client) return {};
    const auto known = (*client)->master_api().members().get();
    if (!known || !known->leader) return {};
    const auto self = std::ranges::find(known->members, endpoint_, &MemberInfo::endpoint);
    if (self == known->members.end() || self->is_heard) return {};
    return Error{Errc::unreachable,
                 "the leader cannot reach this master at " + to_string(endpoint_) +
                     "; open that port in the firewall, or name another address with --advertise"};
  }

  Result<void> report_when_serving() {
    const auto client =
        CliClient::open(cluster_at(directory_.path()), command_.timeout, /*is_quiet=*/true);
    if (!client) return client.error();
    NodeWait wait{.timeout = command_.timeout, .uses_unit = uses_unit_};
    if (is_new_ && is_master_) wait.check_contact = [this] { return check_reached_by_leader(); };
    auto serving = wait.until_serving(**client);
    has_failed_ = wait.has_failed;
    if (!serving) return serving;
    const bool is_founder = command_.enrollment.create;
    const auto tokens =
        is_founder && is_new_ ? create_first_tokens(**client) : Result<Json>(Json::object());
    if (!tokens) return tokens.error();
    has_served_ = true;
    if (change_.configured.node.ingress) warn_of_denied_ingress(**client);
    if (!is_founder) warn_of_task_network(**client);
    const std::string kind = is_master_ ? "master" : "agent";
    if (command_.json) {
      say(dump_json({{"changed", is_changed_},
                     {"kind", kind},
                     {"name", identity_.name},
                     {"directory", directory_.path()},
                     {"tokens", *tokens}}));
      return {};
    }
    say(fmt::format("this machine is {} {}{}{}", kind, identity_.name,
                    is_master_ ? " at " + to_string(endpoint_) : "",
                    is_changed_ ? "" : "; nothing has changed"));
    if (is_founder)
      say(is_new_ ? next_steps(*tokens, directory_.path())
                  : "`cluster join-tokens create` prints tokens for other machines and users");
    return {};
  }

  const SetupCommand& command_;
  const bool is_master_;
  bool uses_unit_;
  MachineDirectory directory_;
  SettingsChange change_;
  IdentityInfo identity_;
  Endpoint endpoint_;
  bool is_new_ = false;  // This command has enrolled the machine.
  bool is_changed_ = false;
  bool has_served_ = false;
  bool has_failed_ = false;
};

std::optional<IdentityKind> enrolled_kind(const std::string& directory) {
  const auto credentials = Credentials::open(MachineDirectory(directory).path());
  if (!credentials) return std::nullopt;
  return credentials->identity().kind;
}

int cmd_join(SetupCommand command) {
  if (command.token.empty() && environment_variable("CLUSTER_JOIN_TOKEN").empty()) {
    if (const auto kind = enrolled_kind(command.directory)) {
      return MachineSetup(command, command.kind.empty() ? kind == IdentityKind::master
                                                        : command.kind == "master")
          .run();
    }
  }
  if (command.kind.empty()) command.kind = "agent";
  const auto token = read_join_token(command.token);
  if (!token) return fail(token.error());
  if (token->kind == IdentityKind::user)
    return fail({Errc::invalid_argument, "this token is for a user: use `cluster login`"});
  // A master gets the cluster's keys, so a mixed-up token must not make one.
  const std::string_view kind = cluster::word_of(token->kind);
  if (kind != command.kind) {
    return fail(
        {Errc::invalid_argument, fmt::format("this token is for {0}s: join with --as {0}, or get "
                                             "another from `cluster join-tokens create {1}`",
                                             kind, command.kind)});
  }
  command.enrollment.token = token->text;
  return MachineSetup(command, token->kind == IdentityKind::master).run();
}

void add_setup_options(CliCommand command, SetupCommand& options, const std::string& examples) {
  options.given.add_to(command);
  command.one_value_at_a_time();  // The token may follow a list.
  add_machine_directory(command, options.directory);
  command
      .option("--host", options.enrollment.hosts,
              "A further name of this machine for its HTTPS certificate; may be repeated")
      .one_at_a_time();
  command.flag("--foreground", options.foreground,
               "Run the node in this process instead of a systemd service");
  command.duration("--timeout", options.timeout, "How long to wait until the node serves");
  command.json(options.json);
  command.footer("Examples:\n" + examples +
                 "\n"
                 "For root it installs and starts cluster-node.service; without systemd it runs "
                 "until SIGTERM.\n"
                 "Repeat it, also without a token, or use `cluster node set` to change options.\n"
                 "`cluster leave` undoes it.");
}

}  // namespace

int start_enrolled_master(const std::string& directory) {
  SetupCommand command;
  command.directory = directory;
  return MachineSetup(command, /*is_master=*/true).run();
}

void add_create(CliCommand program) {
  const auto options = std::make_shared<SetupCommand>();
  options->enrollment.create = true;
  const CliCommand command =
      program.add("create", "Create a secure cluster with this machine as its first master",
                  [options] { return MachineSetup(*options, /*is_master=*/true).run(); });
  add_setup_options(
      command, *options,
      "  sudo cluster create\n  sudo cluster create --advertise 10.0.0.1 --no-agent\n");
  command
      .duration("--certificate-lifetime", options->enrollment.certificate_lifetime,
                "How long certificates are valid; they are renewed after half of it")
      .shows_default("90d");
  command.option("--secrets-key", options->enrollment.secrets_key_file,
                 "The secrets.key of the cluster that `cluster restore` has put into --dir");
}

void add_join(CliCommand program) {
  const auto options = std::make_shared<SetupCommand>();
  const CliCommand command = program.add("join", "Add this machine to a cluster with a token",
                                         [options] { return cmd_join(*options); });
  add_setup_options(
      command, *options,
      "  sudo cluster join TOKEN --attribute rack=a7\n  sudo cluster join --as master TOKEN\n");
  add_join_token_argument(command, options->token);
  command.option("--as", options->kind, "What this machine becomes; a master also runs tasks")
      .one_of({"agent", "master"})
      .shows_default("agent");
}

}  // namespace cluster::app

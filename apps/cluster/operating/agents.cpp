// `cluster agents`: lists the machines with their resources, how they enforce the tasks' limits,
// and why one of them gets no tasks. Its subcommands take agents out of service.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct AgentsOptions {
  ConnectOptions client;
  bool json = false;
  bool features = false;  // Lists what the agents support instead.
};

enum class AgentAction { drain, deactivate, reactivate, gone, label, maintain };

// Selects an agent by its id, or by its host name if that is unique.
struct ChangeAgentOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  AgentAction action = AgentAction::drain;
  std::string agent;
  Duration wait{};       // How long to wait until the agent is drained.
  Duration begins_in{};  // Time until the maintenance begins.
  Duration lasts{};
  bool cancel = false;
  bool moves_volumes = false;
  DrainAgentsOptions site;
  std::vector<std::string> labels;  // Each is NAME=VALUE.
  std::vector<std::string> removed_labels;
};

AgentLabelChange label_change_of(const ChangeAgentOptions& options) {
  AgentLabelChange change{.remove = options.removed_labels};
  for (const std::string& label : options.labels) {
    const std::size_t sign = label.find('=');
    change.labels[label.substr(0, sign)] = sign == label.npos ? "" : label.substr(sign + 1);
  }
  return change;
}

Op<AgentInfo> start_agent_change(const Client& client, const ChangeAgentOptions& options) {
  switch (options.action) {
    case AgentAction::drain:
      return client.agent_api().drain_within(options.agent, options.site.deadline, options.change);
    case AgentAction::deactivate:
      return client.agent_api().deactivate(options.agent, options.change);
    case AgentAction::reactivate: return client.agent_api().activate(options.agent, options.change);
    case AgentAction::gone: return client.agent_api().remove(options.agent, options.change);
    case AgentAction::label:
      return client.agent_api().label(options.agent, label_change_of(options), options.change);
    case AgentAction::maintain: break;
  }
  if (options.cancel) return client.agent_api().cancel_maintenance(options.agent, options.change);
  const WallTime begins = wall_now() + std::chrono::ceil<WallTime::duration>(options.begins_in);
  const WallTime ends = begins + std::chrono::ceil<WallTime::duration>(options.lasts);
  return client.agent_api().schedule_maintenance(options.agent, {.begins = begins, .ends = ends},
                                                 options.change);
}

int print_agent(const AgentInfo& agent, bool json) {
  if (json) return print_changed_row(list_of(std::vector{agent}, wall_now()));
  const bool is_registered = agent.state == AgentPresence::registered;
  std::string text = fmt::format("agent {} is {}", agent.id.value(),
                                 is_registered ? word_of(agent.mode) : word_of(agent.state));
  if (agent.drain_deadline) text += "; batches may run until " + utc_text(*agent.drain_deadline);
  if (agent.maintenance) {
    text += fmt::format("; maintenance from {} to {}", utc_text(agent.maintenance->begins),
                        utc_text(agent.maintenance->ends));
  }
  for (const auto& [name, value] : agent.labels) text += fmt::format("; {}={}", name, value);
  std::printf("%s\n", text.c_str());
  std::fflush(stdout);
  return 0;
}

void warn_of_remaining_data(const Result<DrainStatus>& status) {
  if (status && !status->job_files.empty()) {
    const std::string& problem = status->job_files_problem;
    complain(fmt::format(
        "warning: {} would be lost with agent {}: {}", status->job_files, status->agent.id.value(),
        problem.empty() ? "they have not moved yet, which `cluster agents drain --wait` awaits"
                        : problem));
  }
  if (!status || status->needed_backups.empty()) return;
  complain(
      fmt::format("warning: {} has the newest backups of {}; keep its disk until `cluster volumes "
                  "protection` shows newer ones",
                  status->agent.hostname, fmt::join(status->needed_backups, ", ")));
}

void announce_agent_removal(const Client& client, const std::string& name) {
  const auto status = client.agent_api().drain_status(name).get();
  warn_of_remaining_data(status);
  if (!status) return;
  const AgentInfo& agent = status->agent;
  if (!agent.is_connected && agent.state != AgentPresence::gone && agent.fence_wait > Duration())
    complain(fmt::format("waiting {} until fencing has stopped the tasks of {}",
                         age_text(agent.fence_wait), agent.hostname));
}

// With --keep-volumes the user has said that the machine returns, so files that cannot move may
// stay.
Result<DrainStatus> await_drain(const Client& client, const std::string& agent, Duration timeout,
                                const ChangeAgentOptions& options) {
  auto drained = client.with({.timeout = timeout}).agent_api().wait_until_drained(agent).get();
  if (drained || drained.error().code != Errc::failed || !options.site.keep_volumes) return drained;
  auto status = client.agent_api().drain_status(agent).get();
  if (status && status->agent.mode == AgentMode::drained && !status->job_files.empty())
    return status;
  return drained;
}

int report_drain(const Client& client, const std::string& agent,
                 const ChangeAgentOptions& options) {
  const bool waits = options.wait > Duration::zero();
  if (waits) {
    const auto drained = await_drain(client, agent, options.wait, options);
    warn_of_remaining_data(drained);
    if (drained) return print_agent(drained->agent, options.json);
    if (drained.error().code != Errc::timed_out) return fail(drained.error());
  }
  const auto status = client.agent_api().drain_status(agent).get();
  if (!status) return fail(status.error());
  warn_of_remaining_data(status);
  if (waits && !status->moving_service.empty()) {
    return fail(
        {Errc::failed,
         fmt::format("volumes of {0} have not left agent {1} after {2}: `cluster why {0}` says why",
                     status->moving_service, agent, to_text(options.wait))});
  }
  if (waits && !status->moving_volumes.empty()) {
    return fail({Errc::failed, status->moving_volumes});
  }
  if (waits && status->agent.mode == AgentMode::draining) {
    return fail(
        {Errc::failed,
         fmt::format("agent {} still runs something after {}: `cluster tasks --open` lists it",
                     agent, to_text(options.wait))});
  }
  print_agent(status->agent, options.json);
  if (!status->needed_outputs.empty()) {
    complain(
        fmt::format("warning: later tasks still need the outputs of {} from this agent; if it "
                    "stops before they have copied them, these are computed again",
                    status->needed_outputs));
  }
  if (!waits || status->is_complete) return 0;
  complain(fmt::format("the drain of agent {} is not complete after {}; keep its machine running",
                       agent, to_text(options.wait)));
  return 1;
}

void warn_of_staying_volumes(const Client& client, const std::string& agent) {
  const auto all = client.volume_api().protection().get();
  if (!all) return;
  for (const VolumeProtection& volume : all->volumes) {
    if (volume.agent != agent || (volume.service.empty() && volume.needed_by.empty())) continue;
    if (!volume.service.empty()) {
      const auto spec = client.service_api().spec(volume.service).get();
      if (!spec || spec->service_settings.volume_moves) continue;
    }
    return complain(
        fmt::format("warning: volumes such as {} stay, so the work that needs them waits; "
                    "`cluster agents drain --move-volumes {}` moves them",
                    volume.name, agent));
  }
}

int change_agents_by_attribute(const Client& client, const ChangeAgentOptions& options) {
  const bool drains = options.action == AgentAction::drain;
  if ((!drains && options.action != AgentAction::reactivate) || options.change.expected_revision)
    return fail({Errc::invalid_argument,
                 "only drain and reactivate take an attribute, and without --expect-revision"});
  if (!drains && !options.change.idempotency_key.empty())
    return fail({Errc::invalid_argument, "reactivating by attribute takes no --idempotency-key"});
  DrainAgentsOptions site = options.site;
  site.idempotency_key = options.change.idempotency_key;
  auto agents = drains ? client.agent_api().drain_matching(options.agent, site).get()
                       : client.agent_api().activate_matching(options.agent).get();
  if (!agents) return fail(agents.error());
  const auto until = std::chrono::steady_clock::now() + options.wait;
  for (AgentInfo& agent : *agents) {
    if (options.wait == Duration::zero()) break;
    const auto left = std::chrono::ceil<Duration>(until - std::chrono::steady_clock::now());
    const auto status = await_drain(client, agent.id.value(), std::max(left, Duration(1)), options);
    if (!status && status.error().code == Errc::timed_out) {
      const auto now = client.agent_api().drain_status(agent.id.value()).get();
      warn_of_remaining_data(now);
      const std::string why = now && !now->moving_volumes.empty()
                                  ? now->moving_volumes
                                  : "see `cluster tasks --open` and `cluster pools`";
      return fail({Errc::timed_out, fmt::format("tasks or volumes have not left {} after {}; {}",
                                                agent.hostname, to_text(options.wait), why)});
    }
    if (!status) return fail(status.error());
    warn_of_remaining_data(status);
    agent = status->agent;
  }
  print(list_of(*agents, wall_now()), options.json);
  return 0;
}

int cmd_change_agent(const ChangeAgentOptions& options) {
  if (options.action == AgentAction::maintain && !options.cancel &&
      options.lasts <= Duration::zero()) {
    return fail(Error{Errc::invalid_argument, "say how long it takes: --for 2h"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (options.agent.find('=') != std::string::npos)
    return change_agents_by_attribute(**client, options);
  if (options.moves_volumes) {
    const auto found = (*client)->agent_api().get(options.agent).get();
    if (!found) return fail(found.error());
    ChangeAgentOptions site = options;
    site.agent = "agent=" + found->id.value();
    return change_agents_by_attribute(**client, site);
  }
  if (options.action == AgentAction::gone) announce_agent_removal(**client, options.agent);
  const auto agent = start_agent_change(**client, options).get();
  if (!agent) return fail(agent.error());
  if (options.action != AgentAction::drain) return print_agent(*agent, options.json);
  if (!options.site.keep_volumes) warn_of_staying_volumes(**client, agent->id.value());
  return report_drain(**client, agent->id.value(), options);
}

int cmd_agents(const AgentsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto agents = (*client)->agent_api().list().get();
  if (!agents) return fail(agents.error());
  // The caller may lack the right to see reservations.
  if (const auto reserved = (*client)->role_api().list_reservations().get())
    note_reservations(*agents, *reserved);
  print(options.features ? features_of(*agents) : list_of(*agents, wall_now()), options.json);
  return 0;
}

using AgentsList = std::shared_ptr<AgentsOptions>;
using AgentChange = std::shared_ptr<ChangeAgentOptions>;

// The options that name the cluster may stand before and after the subcommand, so they are those of
// the list.
CliCommand add_change(CliCommand agents, const AgentsList& list, AgentAction action,
                      const char* name, const char* help,
                      const AgentChange& options = std::make_shared<ChangeAgentOptions>()) {
  options->action = action;
  const CliCommand command = agents.add(name, help, [options, list] {
    options->client = list->client;
    options->json = list->json;
    return cmd_change_agent(*options);
  });
  command.option("agent", options->agent, "Its id, or its host name if no other agent has the same")
      .not_empty()
      .required();
  command.json(list->json);
  add_change_options(command, options->change);
  add_client(command, list->client);
  return command;
}

CliCommand add_removal(CliCommand agents, const AgentsList& list, const char* name,
                       const char* help) {
  const auto options = std::make_shared<ChangeAgentOptions>();
  const CliCommand command = add_change(agents, list, AgentAction::gone, name, help, options);
  command.flag("--allow-empty", options->change.force,
               "Give up its volumes, so that their work starts empty; the machine must be off");
  return command;
}

void add_label_command(CliCommand agents, const AgentsList& list) {
  const auto options = std::make_shared<ChangeAgentOptions>();
  const CliCommand command =
      add_change(agents, list, AgentAction::label, "label",
                 "Set or remove labels, which placement rules compare", options);
  command.option("labels", options->labels, "Labels to set, as NAME=VALUE");
  command.option("--remove", options->removed_labels, "The name of a label to remove")
      .one_at_a_time();
  command.footer(
      "Examples:\n  cluster agents label web-7 disk=ssd\n  cluster agents label web-7 --remove "
      "disk");
}

void add_maintain(CliCommand agents, const AgentsList& list) {
  const auto options = std::make_shared<ChangeAgentOptions>();
  const CliCommand command =
      add_change(agents, list, AgentAction::maintain, "maintain",
                 "Schedule maintenance: drain an agent at a later time", options);
  command.duration("--in", options->begins_in, "Time until it begins");
  const CliOption lasts = command.duration("--for", options->lasts,
                                           "How long it lasts; then the agent accepts tasks again");
  command.flag("--cancel", options->cancel, "Cancel the scheduled maintenance").excludes(lasts);
  command.footer(
      "Examples:\n"
      "  cluster agents maintain web-7 --in 6h --for 2h\n"
      "  cluster agents maintain web-7 --cancel\n\n"
      "The agent is drained when the maintenance begins, so begin early enough for its tasks to "
      "end.\n"
      "--cancel does not reactivate an agent whose maintenance has begun: see `reactivate`.");
}

}  // namespace

void add_agents(CliCommand program) {
  const auto list = std::make_shared<AgentsOptions>();
  const CliCommand agents = program.add_kind(
      "agents", "List agents, or take them out of service", [list] { return cmd_agents(*list); },
      [list](CliCommand command) {
        command.json(list->json);
        command.flag("--features", list->features,
                     "List what each agent supports for tasks, and why it lacks the rest");
        add_client(command, list->client);
      });
  add_show(agents, {.noun = "agent", .keys = {"id", "endpoint", "hostname"}},
           [](const Client& client, const std::string& name) -> Result<std::string> {
             const auto agent = client.agent_api().get(name).get();
             if (!agent) return agent.error();
             std::vector one{*agent};
             if (const auto reserved = client.role_api().list_reservations().get())
               note_reservations(one, *reserved);
             return list_of(one, wall_now()).json();
           });
  agents.footer(
      "Examples:\n  cluster agents\n  cluster agents --json\n"
      "  cluster agents drain --wait 10m web-7");
  const auto drain = std::make_shared<ChangeAgentOptions>();
  const CliCommand command = add_change(agents, list, AgentAction::drain, "drain",
                                        "Evict an agent's tasks before maintenance", drain);
  const CliOption keeps =
      command.flag("--keep-volumes", drain->site.keep_volumes,
                   "The machines will return: volumes stay, as by default for one agent, and so "
                   "do outputs that no other agent can take");
  command
      .flag("--move-volumes", drain->moves_volumes,
            "Move volumes with their tasks; the default for an attribute")
      .excludes(keeps);
  command.flag("--force", drain->site.force,
               "With an attribute: move only the volumes of ordered instances");
  command.duration("--deadline", drain->site.deadline, "How long tasks of batches may continue");
  command.wait(
      drain->wait,
      "How long to wait for the last task to end, and for outputs and failure logs to move");
  command.footer(
      "Examples:\n"
      "  cluster agents drain --wait 10m web-7 && ssh web-7 reboot\n"
      "  cluster agents reactivate web-7\n"
      "  cluster agents drain --wait --move-volumes web-7\n"
      "  cluster agents drain --deadline 2h web-7\n"
      "  cluster agents drain --wait cloud=a   # all with this attribute, and their volumes\n\n"
      "The agent gets no new tasks. Each running task gets SIGTERM and its own grace period. Tasks "
      "of\n"
      "jobs start again on other agents; this does not count as a failed attempt.");
  add_change(agents, list, AgentAction::deactivate, "deactivate",
             "Cordon an agent: no new tasks; running ones continue")
      .footer("Examples:\n  cluster agents deactivate web-7");
  add_change(agents, list, AgentAction::reactivate, "reactivate",
             "Uncordon an agent, or cancel its drain")
      .footer("Examples:\n  cluster agents reactivate web-7");
  add_removal(agents, list, "gone", "Declare an agent permanently lost")
      .footer(
          "Examples:\n  cluster agents gone web-7\n\n"
          "Use it for a destroyed machine, or after a drain. Its tasks count as lost, and the "
          "agent "
          "is\nrejected if it returns. It is refused while work needs the agent's volumes: move "
          "them with\n`drain --move-volumes`, or restore them with `cluster replace-machine`.");
  add_removal(agents, list, "remove", "The same as `gone`")
      .footer("Examples:\n  cluster agents remove web-7");
  add_label_command(agents, list);
  add_maintain(agents, list);
}

}  // namespace cluster::app

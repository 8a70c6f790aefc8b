// `cluster agents`: lists the machines with their resources, how they enforce the tasks' limits,
// and why one of them gets no tasks. Its subcommands take agents out of service.
#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <thread>

#include "agent_finder.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "registry/state/holdings.hpp"
#include "text.hpp"
#include "transfers/outputs.hpp"
#include "volumes/moves.hpp"

namespace cluster::app {
namespace {

struct AgentsOptions {
  ConnectOptions client;
  bool json = false;
  bool features = false;  // Lists what the agents support instead.
};

enum class AgentAction { drain, deactivate, reactivate, gone, maintain };

// Selects an agent by its id, or by its host name if that is unique.
struct ChangeAgentOptions {
  ConnectOptions client;
  AgentAction action = AgentAction::drain;
  std::string agent;
  Duration wait{};       // How long to wait until the agent is drained.
  Duration begins_in{};  // Time until the maintenance begins.
  Duration lasts{};
  bool cancel = false;
};

using Service = AgentRecord::Service;
constexpr auto look_again_after = std::chrono::milliseconds(200);

wire::ChangeAgentRequest request_of(const ChangeAgentOptions& options, const AgentId& agent) {
  using Change = wire::ChangeAgentRequest;
  switch (options.action) {
    case AgentAction::drain: return {.agent = agent, .to = Service::draining};
    case AgentAction::deactivate: return {.agent = agent, .to = Service::deactivated};
    case AgentAction::reactivate: return {.agent = agent, .to = Service::active};
    case AgentAction::gone: return {.agent = agent, .to = Change::Gone{}};
    case AgentAction::maintain: break;
  }
  if (options.cancel) return {.agent = agent, .to = Change::Window()};
  const auto in = [](Duration duration) {
    return std::chrono::time_point_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now() +
        std::chrono::duration_cast<std::chrono::milliseconds>(duration));
  };
  return {.agent = agent,
          .to = Change::Window(MaintenanceWindow{.begins = in(options.begins_in),
                                                 .ends = in(options.begins_in + options.lasts)})};
}

Result<AgentRecord> wait_until_drained(CliClient& client, const AgentId& agent, Duration wait) {
  const auto deadline = std::chrono::steady_clock::now() + wait;
  while (true) {
    auto now = find_agent(client, agent.value());
    if (!now || now->service == Service::active) return now;
    // The last difference of a volume is copied when its instance has ended.
    const auto service = service_that_leaves(client, agent);
    if (!service) return service.error();
    if (now->service != Service::draining && service->empty()) return now;
    if (std::chrono::steady_clock::now() >= deadline) {
      return Error{
          Errc::timed_out,
          service->empty()
              ? fmt::format(
                    "agent {} still runs something after {}: `cluster tasks --open` lists it",
                    agent.value(), to_text(wait))
              : fmt::format(
                    "volumes of {0} have not left agent {1} after {2}: `cluster why {0}` says why",
                    *service, agent.value(), to_text(wait))};
    }
    std::this_thread::sleep_for(look_again_after);
  }
}

// Waits until later tasks have copied the outputs on the agent. Returns those that they have not.
Result<std::string> await_copies(CliClient& client, const AgentId& agent,
                                 std::chrono::steady_clock::time_point deadline) {
  for (;; std::this_thread::sleep_for(std::chrono::seconds(1))) {
    auto needed = transfers::needed_outputs(client.admin(), client.timeout());
    if (!needed) return std::move(needed).error();
    if (!needed->contains(agent) || std::chrono::steady_clock::now() >= deadline)
      return (*needed)[agent];
  }
}

std::string told(const AgentRecord& agent) {
  std::string text = fmt::format("agent {} is {}", agent.id.value(), registry::standing_of(agent));
  if (!agent.maintenance) return text;
  return fmt::format("{}; maintenance from {} to {}", text, iso_text(agent.maintenance->begins),
                     iso_text(agent.maintenance->ends));
}

int cmd_change_agent(const ChangeAgentOptions& options) {
  if (options.action == AgentAction::maintain && !options.cancel &&
      options.lasts <= Duration::zero()) {
    return fail(Error{Errc::invalid_argument, "say how long it takes: --for 2h"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto agent = find_agent(**client, options.agent);
  if (!agent) return fail(agent.error());
  auto done = ask_when_able<wire::Done>(**client, request_of(options, agent->id));
  if (!done) return fail(done.error());
  const auto deadline = std::chrono::steady_clock::now() + options.wait;
  auto now = options.wait > Duration::zero() ? wait_until_drained(**client, agent->id, options.wait)
                                             : find_agent(**client, agent->id.value());
  if (!now) return fail(now.error());
  std::printf("%s\n", told(*now).c_str());
  std::fflush(stdout);
  if (options.action != AgentAction::drain) return 0;
  const auto needed = await_copies(**client, agent->id, deadline);
  if (!needed) return fail(needed.error());
  if (needed->empty()) return 0;
  complain(
      fmt::format("warning: later tasks still need the outputs of {} from this agent; if it stops "
                  "before they have copied them, these are computed again",
                  *needed));
  return options.wait > Duration::zero() ? 1 : 0;
}

int cmd_agents(const AgentsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto agents = (*client)->ask<wire::AgentRows>(wire::GetAgents{});
  if (!agents) return fail(agents.error());
  // An earlier version of the masters knows no reservations.
  const auto bookings = (*client)->ask<wire::BookingRows>(wire::GetBookings{});
  if (bookings) operators::add_bookings(*agents, *bookings);
  Listing(options.features ? operators::features_of(*agents)
                           : operators::list_of(*agents, wall_now()))
      .print(options.json);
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
    return cmd_change_agent(*options);
  });
  command.option("agent", options->agent, "Its id, or its host name if no other agent has the same")
      .not_empty()
      .required();
  add_client(command, list->client);
  return command;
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
  const CliCommand agents = program.add("agents", "List agents, or take them out of service",
                                        [list] { return cmd_agents(*list); });
  agents.flag("--json", list->json, "An array of objects instead of a table");
  agents.flag("--features", list->features,
              "List what each agent supports for tasks, and why it lacks the rest");
  add_client(agents, list->client);
  agents.footer(
      "Examples:\n  cluster agents\n  cluster agents --json\n"
      "  cluster agents drain --wait 10m web-7");
  const auto drain = std::make_shared<ChangeAgentOptions>();
  const CliCommand command = add_change(agents, list, AgentAction::drain, "drain",
                                        "End an agent's tasks, before work on its machine", drain);
  command.duration("--wait", drain->wait,
                   "How long to wait for the last task to end, and for its outputs to be copied");
  command.footer(
      "Examples:\n"
      "  cluster agents drain --wait 10m web-7 && ssh web-7 reboot\n"
      "  cluster agents reactivate web-7\n\n"
      "The agent gets no new tasks. Each running task gets SIGTERM and its own grace period. Tasks "
      "of\n"
      "jobs start again on other agents; this does not count as a failed attempt.");
  add_change(agents, list, AgentAction::deactivate, "deactivate",
             "Start no more tasks on an agent; running ones continue")
      .footer("Examples:\n  cluster agents deactivate web-7");
  add_change(agents, list, AgentAction::reactivate, "reactivate", "Start tasks on an agent again")
      .footer("Examples:\n  cluster agents reactivate web-7");
  add_change(agents, list, AgentAction::gone, "gone", "Declare an agent lost for good")
      .footer(
          "Examples:\n  cluster agents gone web-7\n\n"
          "Use it for a destroyed machine. Its tasks count as lost. If the agent comes back after "
          "all,\n"
          "it is refused and ends its tasks; with a new directory the machine can join again.");
  add_maintain(agents, list);
}

}  // namespace cluster::app

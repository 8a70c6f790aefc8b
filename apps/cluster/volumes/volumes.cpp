// `cluster volumes`: lists the persistent volumes of all agents, and removes one. Its subcommands
// are in the other files of this folder.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli.hpp"
#include "listing.hpp"
#include "tasks/usage_table.hpp"
#include "volumes/backups.hpp"
#include "volumes/copies.hpp"
#include "volumes/external_volumes.hpp"
#include "volumes/moves.hpp"
#include "volumes/ownership.hpp"
#include "volumes/volume_finder.hpp"

namespace cluster::app {
namespace {

struct VolumesOptions : VolumeScope {
  std::string remove;  // The volume to remove; empty: lists them.
  bool json = false;
};

// Returns the volume if it belongs to a reservation; null if it does not.
const Volume* find_reserved(const AgentRecord& agent, const std::string& name) {
  const auto found = std::ranges::find(agent.volumes, VolumeId(name), &Volume::id);
  return found == agent.volumes.end() ? nullptr : &*found;
}

std::string state_of(const wire::VolumeRow& row, const VolumeUser* user, const AgentRecord& agent) {
  if (row.tasks > 0) return "in use";
  if (find_reserved(agent, row.name) != nullptr) return "reserved";
  if (user == nullptr) return "unused";
  const bool may_be_newest = user->home.agent != agent.id.value() && !row.is_stale &&
                             user->home.generation != 0 && row.generation >= user->home.generation;
  if (may_be_newest || is_disputed(user->home)) return "conflict";
  return user->is_needed && user->home.agent == agent.id.value() ? "needed" : "left over";
}

// "39M of 10G"
std::string fill_text(const wire::VolumeRow& row) {
  if (!row.driver.empty() && row.bytes == 0)
    return row.bytes_max == 0 ? "-" : bytes_text(static_cast<double>(row.bytes_max));
  const std::string used = bytes_text(static_cast<double>(row.bytes));
  return row.bytes_max == 0 ? used : used + " of " + bytes_text(static_cast<double>(row.bytes_max));
}

Listing volume_table(const VolumesOfAgents& answers, const std::vector<VolumeUser>& users,
                     const std::string& only) {
  Listing list({{"name", "VOLUME"},
                {"service", "SERVICE"},
                {"instance", "INSTANCE"},
                {"agent", "AGENT"},
                {"hostname", "HOST"},
                {"bytes", "SIZE"},
                {"bytes_max", ""},
                {"used_at", "LAST USE"},
                {"tasks", ""},
                {"state", "STATE"},
                {"driver", ""},
                {"id", ""},
                {"problem", ""},
                {"role", ""},
                {"generation", ""},
                {"stale", ""}});
  const auto text_of = [](const std::string& text) {
    return text.empty() ? Cell::none() : Cell(text);
  };
  const auto name_of = [](const VolumeUser* user) {
    return user == nullptr ? Cell::none() : Cell(user->service);
  };
  const auto number_of = [](const VolumeUser* user) {
    return user == nullptr ? Cell::none() : Cell::number(user->home.instance);
  };
  for (const auto& [agent, volumes] : answers) {
    for (const wire::VolumeRow& row : volumes.rows) {
      const VolumeUser* user = find_user(users, row.name, agent.id);
      list.add({row.name, name_of(user), number_of(user), agent.id.value(), agent.hostname,
                Cell::number(static_cast<std::int64_t>(row.bytes), fill_text(row)),
                row.bytes_max == 0 ? Cell::none()
                                   : Cell::number(static_cast<std::int64_t>(row.bytes_max)),
                Cell(iso_text(row.used_at),
                     row.tasks > 0 ? "now" : age_text(age_of(row.used_at)) + " ago"),
                Cell::number(row.tasks), state_of(row, user, agent), text_of(row.driver),
                text_of(row.id), text_of(row.problem), text_of(row.role),
                Cell::number(static_cast<std::int64_t>(row.generation)),
                Cell::truth(row.is_stale)});
    }
  }
  for (const VolumeUser& user : users) {
    const std::string& agent = user.home.agent;
    if (agent.empty()) continue;
    const auto is_its = [&](const auto& answer) { return answer.agent.id.value() == agent; };
    if (std::ranges::any_of(answers, is_its) || (!only.empty() && only != agent)) continue;
    list.add({user.home.volume, name_of(&user), number_of(&user), agent, Cell::none(), Cell::none(),
              Cell::none(), Cell::none(), Cell::none(), "no answer", Cell::none(), Cell::none(),
              Cell::none(), Cell::none(), Cell::none(), Cell::none()});
  }
  return list;
}

int remove_volume(CliClient& client, const VolumesOptions& options) {
  const std::string& name = options.remove;
  const auto known = learn_volumes(client);
  if (!known) return fail(known.error());
  const auto was_external = remove_external_volume(client, *known, options.agent, name);
  if (!was_external) return fail(was_external.error());
  if (*was_external) return 0;
  const auto place = find_volume(*known, options.agent, name, false);
  if (!place) return fail(place.error());
  if (const Volume* volume = find_reserved(place->agent, name)) {
    return fail(Error{Errc::permission, "the volume belongs to a reservation for role " +
                                            volume->holders.back().role +
                                            "; its framework destroys it"});
  }
  // The masters refuse to forget a volume that an instance needs, and the agent refuses to remove
  // one that a task uses.
  if (place->user && place->row.tasks == 0) {
    const auto forgotten = ask_when_able<wire::Done>(
        client, wire::ChangeServiceRequest{.name = place->user->service,
                                           .action = wire::ServiceAction::forget_volume,
                                           .volume = place->user->home});
    if (!forgotten) return fail(forgotten.error());
  }
  const auto removed = remove_at(client, place->agent, name);
  return removed ? 0 : fail(removed.error());
}

int cmd_volumes(const VolumesOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!options.remove.empty()) return remove_volume(**client, options);
  auto answers = ask_for_volumes(**client, options.agent);
  if (!answers) return fail(answers.error());
  const auto users = find_users(**client);
  if (!users) complain("the services of volumes are not known: " + users.error().message());
  if (users) hide_moved_volumes(*answers, *users);
  volume_table(*answers, users ? *users : std::vector<VolumeUser>(), options.agent)
      .print(options.json);
  for (const auto& [agent, volumes] : *answers) {
    for (const wire::VolumeRow& row : volumes.rows) {
      if (options.json || row.problem.empty()) continue;
      complain("volume " + row.name + " on " + agent.hostname + ": " + row.problem);
    }
  }
  return 0;
}

}  // namespace

void add_volumes(CliCommand program) {
  const auto options = std::make_shared<VolumesOptions>();
  const CliCommand command =
      program.add("volumes", "List, move, copy and back up persistent volumes",
                  [options] { return cmd_volumes(*options); });
  command.option("--agent", options->agent, "Only this agent: its id or host name");
  command.option("--remove", options->remove,
                 "Delete the volume with this name and everything in it");
  command.flag("--json", options->json, "JSON instead of a table");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster volumes\n"
      "  cluster volumes --remove old-database --agent web-7\n\n"
      "A volume stays on its machine until it is removed here. That is refused while a task uses "
      "it,\n"
      "and if an instance of a service returns to it: those are `needed`. Frameworks destroy "
      "those\n"
      "that are `reserved`.");
  add_volume_moves(command, options);
  add_volume_ownership(command, options);
  add_volume_copies(command, options);
  add_volume_backups(command, options);
}

}  // namespace cluster::app

#include "volumes/copies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <utility>

#include "agent_finder.hpp"
#include "agentlib/volumes/volume_names.hpp"
#include "backups/backups.hpp"
#include "job_finder.hpp"
#include "services/service_wait.hpp"
#include "services/volume_growth.hpp"

namespace cluster::app {
namespace {

struct CopyVolumeOptions {
  std::string volume;
  std::string name;  // That of the copy or snapshot.
  std::string to;    // The agent; empty: the one that has the volume.
  bool force = false;
  std::uint64_t size = 0;
  bool wait = false;
};

constexpr Duration snapshot_wait = std::chrono::seconds(10);

Result<void> check_unreserved(const std::string& name) {
  std::string problem = agentlib::problem_of_copy_name(name);
  return problem.empty() ? Result<void>() : Error{Errc::invalid_argument, std::move(problem)};
}

Result<void> check_name_of_copy(const std::string& name) {
  // The agent adds to the names of unfinished and replaced copies.
  constexpr std::size_t length_max = 200;
  if (rules::is_id(name) && name.size() <= length_max) return {};
  return Error{
      Errc::invalid_argument,
      fmt::format("'{}' is no name for a volume: use up to {} letters, digits, '.', '_' and '-'",
                  name, length_max)};
}

Result<std::string> snapshot_by_plugin(CliClient& client, const VolumePlace& place,
                                       const std::string& name) {
  const wire::ChangeVolume request{.name = place.row.name,
                                   .action = wire::VolumeAction::snapshot,
                                   .other = name,
                                   .wait = snapshot_wait};
  for (;;) {
    const auto progress = admin::expect<wire::VolumeProgress>(
        client.admin().ask_at(place.agent.endpoint, request, measuring_max).get());
    if (!progress) return progress.error();
    if (progress->is_done) return progress->id;
  }
}

int cmd_snapshot(const VolumeScope& scope, const CopyVolumeOptions& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  auto places = find_volumes(*known, scope.agent, options.volume);
  if (!places) return fail(places.error());
  const std::string suffix =
      "." + (options.name.empty() ? "snapshot-" + agentlib::time_in_names() : options.name);
  std::vector<backups::Part> local;
  for (const VolumePlace& place : *places) {
    if (auto named = check_name_of_copy(place.row.name + suffix); !named)
      return fail(named.error());
    if (place.row.driver.empty()) {
      if (auto allowed = check_unreserved(place.row.name + suffix); !allowed)
        return fail(allowed.error());
      // Earlier agents refuse it only after the long part of the copy.
      if (!options.name.empty() &&
          find_volume(*known, place.agent.id.value(), place.row.name + suffix)) {
        return fail(Error{Errc::invalid_argument,
                          "there is a volume " + place.row.name + suffix + " already"});
      }
      local.push_back(part_of(place));
      continue;
    }
    const auto id = snapshot_by_plugin(**client, place, place.row.name + suffix);
    if (!id) return fail(id.error());
    std::printf("%s\n", for_terminal(*id).c_str());
  }
  backups::Agents agents((*client)->admin(), terminal_observer());
  if (auto done = backups::take_snapshots(agents, local, suffix); !done) return fail(done.error());
  for (const backups::Part& part : local) std::printf("%s%s\n", part.name.c_str(), suffix.c_str());
  return 0;
}

int cmd_copy_volume(const VolumeScope& scope, const CopyVolumeOptions& options) {
  if (auto named = check_name_of_copy(options.name); !named) return fail(named.error());
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  const auto from = find_volume(*known, scope.agent, options.volume);
  if (!from) return fail(from.error());
  if (auto local = check_local(*from); !local) return fail(local.error());
  Result<AgentRecord> agent = options.to.empty() ? from->agent : find_agent(**client, options.to);
  if (!agent) return fail(agent.error());
  // The volume of an instance is replaced where the instance will look for it.
  const auto replaced =
      find_volume(*known, options.to.empty() ? "" : agent->id.value(), options.name);
  if (!replaced && replaced.error().code == Errc::unreachable) return fail(replaced.error());
  if (replaced && replaced->user) agent = replaced->agent;
  const bool exists = replaced && replaced->agent.id == agent->id;
  if (exists) {
    if (auto local = check_local(*replaced); !local) return fail(local.error());
    const bool is_itself = agent->id == from->agent.id && options.name == from->row.name;
    if (is_itself || !options.force) {
      return fail(Error{
          Errc::invalid_argument,
          fmt::format("{} has a volume {} already; {}", agent->hostname, options.name,
                      is_itself ? "give the copy another name, or name another agent with --to"
                                : "--force replaces it, and ends the tasks that use it")});
    }
  }
  if (auto allowed = check_unreserved(options.name); !allowed && !exists)
    return fail(allowed.error());
  backups::Agents agents((*client)->admin(), terminal_observer());
  const auto done = backups::copy_volume(
      agents, {.from = part_of(*from),
               .to = {.name = options.name, .agent = agent->endpoint, .hostname = agent->hostname},
               .is_in_use = from->row.tasks > 0,
               .replaces = options.force});
  if (!done) return fail(done.error());
  std::printf("copied volume %s to %s on %s\n", from->row.name.c_str(), options.name.c_str(),
              agent->hostname.c_str());
  return 0;
}

// Older masters cannot decode the action, so they get the deployment that it stands for.
Result<wire::Deployed> grow_by_deployment(CliClient& client,
                                          const wire::ChangeServiceRequest& request) {
  const auto service = record_of(client, request.name);
  const ServiceVersion* version = service ? find_version(*service, service->current) : nullptr;
  if (version == nullptr) return Error{Errc::not_found, "no deployed service " + request.name};
  const auto job = find_whole_job(client, version->job);
  if (!job) return job.error();
  const auto deployment = services::deployment_to_grow(*service, &*job, request);
  if (!deployment) return deployment.error();
  return ask_for_version(client, request.name, *deployment);
}

int cmd_grow(const VolumeScope& scope, const CopyVolumeOptions& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  const auto place = find_volume(*known, scope.agent, options.volume);
  if (!place) return fail(place.error());
  if (!place->user) {
    return fail(Error{Errc::invalid_argument,
                      "the volume gets its size from a job file, and no completely deployed "
                      "service has it; change the size in that file"});
  }
  const std::string& service = place->user->service;
  const wire::ChangeServiceRequest request{.name = service,
                                           .action = wire::ServiceAction::grow_volume,
                                           .volume = place->user->home,
                                           .size = options.size,
                                           .wants_version = true};
  // Volumes get generations only once all masters have a version that also knows this action.
  const auto deployed = request.volume.generation > 0 ? ask_for_version(**client, service, request)
                                                      : grow_by_deployment(**client, request);
  if (!deployed) return fail(deployed.error());
  complain("all instances of " + service + " get this size; write it into the job file, too");
  return options.wait ? wait_for(**client, service, wish_of(*deployed)) : 0;
}

}  // namespace

backups::Part part_of(const VolumePlace& place) {
  return {.name = place.row.name,
          .agent = place.agent.endpoint,
          .hostname = place.agent.hostname,
          .instance = place.user
                          ? fmt::format("{}.{}", place.user->service, place.user->home.instance)
                          : "",
          .role = place.row.role,
          .disk_bytes = place.row.bytes};
}

backups::Observer terminal_observer() {
  std::signal(SIGPIPE, SIG_IGN);
  const auto print = [](ByteView output, ByteView error) {
    if (!output.empty()) std::fwrite(output.data(), 1, output.size(), stdout);
    std::fflush(stdout);
    if (!error.empty()) std::fwrite(error.data(), 1, error.size(), stderr);
  };
  return {.on_output = print,
          .on_notice = [print](const std::string& text) { print(for_terminal(text) + "\n", {}); },
          .on_warning = [](const std::string& text) { complain("warning: " + text); }};
}

void add_volume_copies(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto options = std::make_shared<CopyVolumeOptions>();
  const auto add = [&](const char* name, const char* help, auto run, const char* volume) {
    const CliCommand command =
        volumes.add(name, help, [scope, options, run] { return run(*scope, *options); });
    command.option("volume", options->volume, volume).not_empty().required();
    command.option("--agent", scope->agent, "The agent that has it, if several have such a volume");
    add_client(command, scope->client);
    return command;
  };
  const CliCommand snapshot =
      add("snapshot", "Keep a volume as it is now, on its machine", cmd_snapshot,
          "A volume, or all of a service (db) or an instance (db.0)");
  snapshot.option("name", options->name, "Is added to the volume's name; default: snapshot-TIME")
      .not_empty();
  snapshot.footer(
      "Examples:\n"
      "  cluster volumes snapshot db before-upgrade\n"
      "  cluster volumes copy --force db.0.data.before-upgrade db.0.data    # goes back to it\n\n"
      "Tasks run while their files are copied. Then all are paused while the files that have\n"
      "changed are read again, or cloned on XFS and Btrfs. The snapshot is what a crash at that\n"
      "moment would have left. Prints the names of the snapshots.");

  const CliCommand copy = add("copy", "Copy a volume to another name or agent", cmd_copy_volume,
                              "Its name in `cluster volumes`");
  copy.option("copy", options->name, "The name of the copy").not_empty().required();
  copy.option("--to", options->to, "The agent that gets the copy; default: the same").not_empty();
  copy.flag("--force", options->force,
            "Replace a volume with that name, and end the tasks that use it");
  copy.footer(
      "Examples:\n"
      "  cluster volumes copy db.0.data test-data --to web-9\n\n"
      "Tasks that use the volume are paused, as for a snapshot. What a copy "
      "replaces\n"
      "stays as a volume of its own, until `cluster volumes --remove` deletes it.");

  const CliCommand grow = add("grow", "Give a volume of a service a larger size", cmd_grow,
                              "Its name in `cluster volumes`");
  grow.size("size", options->size, "The new size, such as 20GiB").required();
  grow.flag("--wait", options->wait, "Wait until all instances run with it");
  grow.footer(
      "Examples:\n"
      "  cluster volumes grow --wait db.0.data 20GiB\n\n"
      "Deploys a version of the service in which this volume of each instance has the new size.");
}

}  // namespace cluster::app

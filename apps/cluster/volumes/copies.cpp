#include "volumes/copies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "agent_finder.hpp"
#include "agentlib/volumes/volume_names.hpp"
#include "base/task/task_disk.hpp"
#include "job_finder.hpp"
#include "services/service_wait.hpp"
#include "volumes/streams.hpp"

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

Result<void> run_copy_at(Client& client, const AgentRecord& agent, const std::string& mode,
                         std::vector<std::string> pairs) {
  pairs.insert(pairs.begin(), mode);
  const auto run = start_at(client, agent, wire::ExecKind::copy_volume, pairs);
  if (!run) return run.error();
  return result_of((*run)->wait(), "the copy on " + agent.hostname);
}

// `pairs` has each volume, and then the name of its copy.
Result<void> copy_on(Client& client, const AgentRecord& agent, const std::string& mode,
                     const std::vector<std::string>& pairs) {
  Result<void> done = run_copy_at(client, agent, "begin", pairs);
  if (done) done = run_copy_at(client, agent, mode, pairs);
  for (std::size_t i = 1; !done && i < pairs.size(); i += 2) {
    static_cast<void>(remove_at(client, agent, agentlib::name_of_copying(pairs[i])));
  }
  return done;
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

Result<std::string> snapshot_by_plugin(Client& client, const VolumePlace& place,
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
  auto client = Client::open(scope.client);
  if (!client) return fail(client.error());
  const auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  auto places = find_volumes(*known, scope.agent, options.volume);
  if (!places) return fail(places.error());
  const std::string suffix =
      "." + (options.name.empty() ? "snapshot-" + agentlib::time_in_names() : options.name);
  std::vector<VolumePlace> local;
  for (const VolumePlace& place : *places) {
    if (auto named = check_name_of_copy(place.row.name + suffix); !named)
      return fail(named.error());
    if (place.row.driver.empty()) {
      // The agent would refuse it too, but only after the long part of the copy.
      if (!options.name.empty() &&
          find_volume(*known, place.agent.id.value(), place.row.name + suffix)) {
        return fail(Error{Errc::invalid_argument,
                          "there is a volume " + place.row.name + suffix + " already"});
      }
      local.push_back(place);
      continue;
    }
    const auto id = snapshot_by_plugin(**client, place, place.row.name + suffix);
    if (!id) return fail(id.error());
    std::printf("%s\n", for_terminal(*id).c_str());
  }
  const auto copies = take_snapshots(**client, local, suffix);
  if (!copies) return fail(copies.error());
  for (const VolumePlace& copy : *copies) std::printf("%s\n", copy.row.name.c_str());
  return 0;
}

// The files pass this program, as an archive.
Result<void> copy_between(Client& client, const VolumePlace& from, const AgentRecord& agent,
                          const std::vector<std::string>& target, bool exists) {
  std::vector<VolumePlace> snapshots;
  if (from.row.tasks > 0) {
    auto taken = take_snapshots(client, {from}, ".copy-" + agentlib::time_in_names());
    if (!taken) return std::move(taken).error();
    snapshots = *std::move(taken);
  }
  const Result<void> done = [&]() -> Result<void> {
    const auto kind = exists ? wire::ExecKind::write_volume : wire::ExecKind::create_volume;
    auto sink = CommandInput::start("the copy on " + agent.hostname, [&](const ExecFiles& files) {
      return start_at(client, agent, kind, target, files);
    });
    if (!sink) return std::move(sink).error();
    const std::string& name = (snapshots.empty() ? from : snapshots.front()).row.name;
    auto source = CommandOutput::start("reading " + from.row.name, [&](const ExecFiles& files) {
      return start_at(client, from.agent, wire::ExecKind::read_volume, {name}, files);
    });
    if (!source) return std::move(source).error();
    const auto passed = pass_on(**source, **sink);
    return passed ? Result<void>() : passed.error();
  }();
  remove_snapshots(client, snapshots);
  return done;
}

int cmd_copy_volume(const VolumeScope& scope, const CopyVolumeOptions& options) {
  if (auto named = check_name_of_copy(options.name); !named) return fail(named.error());
  auto client = Client::open(scope.client);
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
  const std::string mode = options.force ? "force" : "new";
  const Result<void> done =
      agent->id == from->agent.id
          ? copy_on(**client, *agent, mode, {from->row.name, options.name})
          : copy_between(**client, *from, *agent, {options.name, mode}, exists);
  if (!done) return fail(done.error());
  std::printf("copied volume %s to %s on %s\n", from->row.name.c_str(), options.name.c_str(),
              agent->hostname.c_str());
  return 0;
}

// Returns the service's tasks with another size of the volume.
Result<JobSpec> with_volume_size(JobSpec job, const VolumeHome& home, std::uint64_t size) {
  StageSpec& stage = job.stages.front();
  TaskSettings named = stage.settings;
  if (named.ordered) name_volumes(named, job.service, home.instance);
  const std::uint64_t before = disk_of_volumes(stage.settings);
  const auto found = std::ranges::find(named.volumes, home.volume, &VolumeMount::source);
  if (found == named.volumes.end()) {
    return Error{Errc::not_found, "service " + job.service + " does not use the volume any more"};
  }
  VolumeMount& volume =
      stage.settings.volumes[static_cast<std::size_t>(found - named.volumes.begin())];
  if (size < volume.size_max) {
    return Error{
        Errc::invalid_argument,
        fmt::format("the volume has a size of {} MiB, and can only grow", volume.size_max >> 20)};
  }
  volume.size_max = size;
  const auto more = static_cast<std::int64_t>(disk_of_volumes(stage.settings) - before);
  if (more > 0) stage.resources.set("disk", stage.resources.scalar("disk") + Scalar::whole(more));
  return JobSpec{.name = job.service, .kind = JobKind::service, .stages = std::move(job.stages)};
}

int cmd_grow(const VolumeScope& scope, const CopyVolumeOptions& options) {
  auto client = Client::open(scope.client);
  if (!client) return fail(client.error());
  const auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  const auto place = find_volume(*known, scope.agent, options.volume);
  if (!place) return fail(place.error());
  const auto service = place->user ? record_of(**client, place->user->service) : std::nullopt;
  const ServiceVersion* version = service ? find_version(*service, service->current) : nullptr;
  if (version == nullptr || is_deploying(*service)) {
    return fail(
        Error{Errc::invalid_argument,
              "the volume gets its size from a job file, and no completely deployed service "
              "has it; change the size in that file"});
  }
  const auto job = find_whole_job(**client, version->job);
  if (!job) return fail(job.error());
  auto grown = with_volume_size(job->spec, place->user->home, options.size);
  if (!grown) return fail(grown.error());
  grown->stages.front().instances = service->instances;
  const auto done = ask_when_able<wire::Done>(
      **client, wire::DeployRequest{.job = *grown, .settings = version->settings});
  if (!done) return fail(done.error());
  complain("all instances of " + service->name + " get this size; write it into the job file, too");
  const std::optional<ServiceRecord> now = record_of(**client, service->name);
  if (!options.wait || !now) return 0;
  return wait_for(**client, service->name, wish_after_deploy(service, *now));
}

}  // namespace

Result<std::vector<VolumePlace>> take_snapshots(Client& client,
                                                const std::vector<VolumePlace>& places,
                                                const std::string& suffix) {
  const auto is_of_same_instance = [](const VolumePlace& a, const VolumePlace& b) {
    return a.user && b.user && a.agent.id == b.agent.id &&
           a.user->home.instance == b.user->home.instance;
  };
  std::vector<VolumePlace> copies;
  for (auto first = places.begin(); first != places.end();) {
    const auto end = std::find_if_not(
        std::next(first), places.end(),
        [&](const VolumePlace& other) { return is_of_same_instance(*first, other); });
    std::vector<std::string> pairs;
    for (auto one = first; one != end; ++one) {
      pairs.insert(pairs.end(), {one->row.name, one->row.name + suffix});
    }
    if (auto done = copy_on(client, first->agent, "new", pairs); !done) {
      remove_snapshots(client, copies);
      return std::move(done).error();
    }
    for (; first != end; ++first) {
      copies.push_back({.row = {.name = first->row.name + suffix}, .agent = first->agent});
    }
  }
  return copies;
}

void remove_snapshots(Client& client, const std::vector<VolumePlace>& snapshots) {
  for (const VolumePlace& one : snapshots) {
    const auto removed = remove_at(client, one.agent, one.row.name);
    if (!removed) complain("the volume " + one.row.name + " is left: " + removed.error().message());
  }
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
      "Tasks run while their files are copied, and stand still for the last difference. The "
      "snapshot\n"
      "is what a crash at that moment would have left. Prints the names of the snapshots.");

  const CliCommand copy = add("copy", "Copy a volume to another name or agent", cmd_copy_volume,
                              "Its name in `cluster volumes`");
  copy.option("copy", options->name, "The name of the copy").not_empty().required();
  copy.option("--to", options->to, "The agent that gets the copy; default: the same").not_empty();
  copy.flag("--force", options->force,
            "Replace a volume with that name, and end the tasks that use it");
  copy.footer(
      "Examples:\n"
      "  cluster volumes copy db.0.data test-data --to web-9\n\n"
      "Tasks that use the volume stand still for a moment, as for a snapshot. What a copy "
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

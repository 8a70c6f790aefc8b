#include "adapters/docker/engine/container_store.hpp"

#include <algorithm>
#include <chrono>
#include <unordered_map>
#include <utility>

#include "adapters/docker/resources/resources.hpp"

namespace cluster::docker {
namespace {

constexpr const char* unused_layers = "layers/";
constexpr const char* released_volumes = "container-volumes/";
// After this time without a job, the master that began a start must have died.
constexpr std::chrono::seconds submission_time_max{60};

Error no_container(const std::string& name) {
  return {Errc::not_found, "No such container: " + name};
}

Result<Container> load_container(const Scope& scope, const std::string& prefix) {
  const auto found = scope.records.list(container_key(prefix));
  if (!found) return found.error();
  if (found->records.empty()) return no_container(prefix);
  if (found->records.size() > 1)
    return Error{Errc::invalid_argument, "multiple IDs found with provided prefix: " + prefix};
  return decode_container(found->records.front().value, found->records.front().revision);
}

void discard_layer(const Container& container, Writes& writes) {
  if (!container.has_layer || container.agent.empty()) return;
  writes.push_back(
      {.key = unused_layers + container.id + "/" + container.agent,
       .value = printed(Json{{"volume", container.layer()}, {"agent", container.agent}})});
}

void remove_released_volumes(const Scope& scope) {
  const auto all = scope.records.list(released_volumes);
  if (!all) return;
  TaskSettings settings;
  for (const hosting::Record& record : all->records) {
    const auto json = parse_json(record.value);
    for (const std::string& name : texts_in(json ? *json : Json(), "volumes"))
      settings.volumes.push_back({.kind = VolumeKind::persistent, .source = name});
  }
  if (!remove_anonymous_volumes(scope, settings) || scope.stop.stop_requested()) return;
  for (const hosting::Record& record : all->records)
    static_cast<void>(scope.records.remove(record.key));
}

// The drain of a site may have copied a layer to another agent. Returns false if a copy remains.
bool remove_moved_layer(const Scope& scope, const Json& layer, const VolumeList& copies) {
  const std::string name = text_in(layer, "volume");
  return std::ranges::all_of(copies.volumes, [&](const VolumeInfo& copy) {
    return unqualified_name(copy.name) != name || copy.agent == text_in(layer, "agent") ||
           scope.client.volume_api().remove(copy.name, {.agent = copy.agent}).get().has_value();
  });
}

// As in Docker, a volume that the request has named is not the container's own, even if it began as
// an anonymous one: `docker run --rm -v ID:/data` is how people rescue its files.
Result<std::vector<VolumeMount>> unnamed_volumes_of(const Scope& scope,
                                                    const Container& container) {
  std::vector<VolumeMount> mounts = container.mounts;
  std::erase_if(mounts, [](const VolumeMount& one) {
    return one.kind != VolumeKind::persistent || !is_anonymous_name(one.source);
  });
  if (mounts.empty()) return mounts;
  const auto stored = read_record(scope, container_config_key(container.id));
  if (!stored) return stored.error();
  const std::string host = printed(field_in(field_in(*stored, "body"), "HostConfig"));
  std::erase_if(mounts, [&](const VolumeMount& one) { return host.find(one.source) != host.npos; });
  std::vector<VolumeMount> unnamed;
  for (const VolumeMount& mount : mounts) {
    // The container from which it is inherited may have named it.
    if (!is_own_volume(container.id, mount)) {
      const auto volume = object_named(scope, "volume", mount.source);
      if (!volume && volume.error().code != Errc::not_found) return volume.error();
      if (!volume || !is_anonymous_volume(*volume)) continue;
    }
    unnamed.push_back(mount);
  }
  return unnamed;
}

bool is_removal_due(const Container& container) {
  return container.auto_remove && container.phase == ContainerPhase::exited &&
         time_of(container.kept_until) < wall_now();
}

bool restarts_after_kill(const Container& container) {
  return container.starts_max != 0 && container.is_running() &&
         (container.phase == ContainerPhase::restarting ||
          container.restarts >= container.starts_max);
}

// If this fails, the next request or the leader's cleanup repeats it.
Result<Container> cancel_container_restart(const Scope& scope, const Container& container) {
  const Client client = lasting_client(scope).with({.timeout = std::chrono::seconds(2)});
  const auto job = client.job_api().stop(container.job()).get();
  if (!job || !client.job_api().wait(*job).get()) return container;
  const auto task = latest_task(scope, container.job());
  if (!task || !*task || !is_terminal((*task)->state)) return container;
  return record_task(scope, container, **task);
}

Result<Container> refresh_container(const Scope& scope, Container container) {
  if (!container.is_active()) return container;
  const auto task = latest_task(scope, container.job());
  if (!task) return task.error();
  if (*task) return record_task(scope, std::move(container), **task);
  if (!container.is_running() && wall_now() < time_of(container.started) + submission_time_max)
    return container;
  return record_task(scope, std::move(container),
                     {.state = TaskState::lost,
                      .message = "the cluster has no job for this start",
                      .updated_at = wall_now()});
}

}  // namespace

Result<Container> find_container(const Scope& scope, std::string name) {
  if (name.starts_with('/')) name.erase(0, 1);
  if (!is_object_name(name)) return no_container(name);
  Result<Container> found = name.size() == 64 ? load_container(scope, name) : no_container(name);
  if (!found) {
    const auto named = read_record(scope, container_name_key(name));
    if (!named) return named.error();
    found = load_container(scope, named->is_null() ? name : text_in(*named, "id"));
  }
  return found ? refresh_container(scope, *std::move(found)) : found;
}

Result<Container> find_running_container(const Scope& scope, const std::string& name) {
  auto container = find_any_container(scope, name);
  if (!container || container->is_running()) return container;
  return Error{Errc::conflict, "container " + container->id + " is not running"};
}

Result<std::vector<Container>> list_containers(const Scope& scope) {
  const auto stored = scope.records.list(container_key(""));
  if (!stored) return stored.error();
  std::vector<Container> containers;
  if (stored->records.empty()) return containers;
  auto listing = scope.client.task_api().list({.open_only = true, .allow_missing = true});
  containers.reserve(stored->records.size());
  for (const hosting::Record& record : stored->records) {
    auto container = decode_container(record.value, record.revision);
    if (container) containers.push_back(*std::move(container));
  }
  const auto tasks = std::move(listing).get();
  if (!tasks) return tasks.error();
  std::unordered_map<std::string_view, const TaskInfo*> open;
  for (const TaskInfo& task : *tasks) open[unqualified_name(task.job)] = &task;
  // Only a container whose state has changed since its last write causes further requests.
  for (Container& container : containers) {
    if (is_removal_due(container)) static_cast<void>(erase_container(scope, container, true));
    if (!container.is_active()) continue;
    const auto task = open.find(container.job());
    auto fresh = task == open.end() ? refresh_container(scope, std::move(container))
                                    : record_task(scope, std::move(container), *task->second);
    if (!fresh && fresh.error().code != Errc::not_found) return fresh.error();
    container = fresh ? *std::move(fresh) : Container();
  }
  std::erase_if(containers,
                [](const Container& one) { return one.id.empty() || is_removal_due(one); });
  return containers;
}

Result<std::optional<TaskInfo>> latest_task(const Scope& scope, const std::string& job) {
  const auto tasks = scope.client.task_api().list({.job = job}).get();
  if (!tasks && tasks.error().code != Errc::not_found) return tasks.error();
  if (!tasks) return std::optional<TaskInfo>();
  TaskInfo task;
  if (!tasks->empty())
    task = std::ranges::max(*tasks, {}, [](const TaskInfo& one) {
      return std::pair(!is_terminal(one.state), one.attempt);
    });
  if (!tasks->empty() && (!is_terminal(task.state) || task.state == TaskState::finished))
    return std::optional(task);
  // The job may launch another task, or may have ended without any.
  const auto info = scope.client.job_api().get(job).get();
  if (!info && info.error().code != Errc::not_found) return info.error();
  if (info && !is_terminal(info->state)) return std::optional(TaskInfo{.id = task.id});
  if (info && tasks->empty()) {
    if (info->state == JobState::succeeded) task.exit.emplace();
    if (info->cause) task.exit = info->cause->exit;
    task.id = job + ".main.0.1";
    task.state = TaskState::killed;
    task.message = info->message;
    task.launched_at = info->submitted_at;
    task.updated_at = info->ended_at;
  }
  return std::optional(task);
}

Result<Container> record_task(const Scope& scope, Container container, const TaskInfo& task) {
  const auto follow = [&, run = container.run, revision = container.revision](
                          Container& now, Writes& writes) -> Result<void> {
    // Another writer may have seen a later state of a running task.
    if (now.run != run ||
        (now.revision != revision && now.is_running() && !is_terminal(task.state)))
      return {};
    Writes moved;
    if (now.agent != task.agent) discard_layer(now, moved);
    for (const std::string& action : follow_task(now, task))
      writes.push_back(container_event(now, action));
    if (now.agent == task.agent) writes.insert(writes.end(), moved.begin(), moved.end());
    return {};
  };
  auto saved = change_container(scope, container, follow);
  if (saved && restarts_after_kill(*saved)) return cancel_container_restart(scope, *saved);
  if (saved && is_removal_due(*saved)) static_cast<void>(erase_container(scope, *saved, true));
  if (saved || saved.error().code != Errc::permission) return saved;
  follow_task(container, task);  // The caller may only view.
  return container;
}

hosting::RecordWrite container_event(const Container& container, const std::string& action,
                                     Labels more) {
  more.insert({{"name", container.name}, {"image", container.image}});
  if (action == "die") more["exitCode"] = std::to_string(container.exit_code);
  more.insert(container.labels.begin(), container.labels.end());
  return event_record("container", action, container.id, more);
}

Result<Container> change_container(const Scope& scope, Container container,
                                   const std::function<Result<void>(Container&, Writes&)>& change) {
  for (;;) {
    Container next = container;
    Writes writes;
    if (auto changed = change(next, writes); !changed) return changed.error();
    if (next == container && writes.empty()) return next;
    writes.push_back({container_key(next.id), encode_container(next), container.revision});
    const auto revision = scope.records.write(std::move(writes));
    if (revision) {
      next.revision = *revision;
      return next;
    }
    if (revision.error().code != Errc::conflict) return revision.error();
    auto fresh = load_container(scope, container.id);
    if (!fresh) return fresh;
    if (fresh->revision == container.revision) return revision.error();
    container = *std::move(fresh);
  }
}

Result<Container> change_container_body(
    const Scope& scope, Container container,
    const std::function<Result<void>(const Container&, Json&)>& change) {
  return change_container(
      scope, std::move(container), [&](Container& now, Writes& writes) -> Result<void> {
        auto stored = read_record(scope, container_config_key(now.id));
        if (!stored) return stored.error();
        if (auto changed = change(now, (*stored)["body"]); !changed) return changed;
        writes = {{container_config_key(now.id), printed(*stored)}, container_event(now, "update")};
        return {};
      });
}

Result<void> erase_container(const Scope& scope, const Container& container, bool with_volumes) {
  Writes writes{{.key = container_key(container.id), .expected = container.revision},
                {.key = container_config_key(container.id)},
                {.key = container_name_key(container.name)},
                container_event(container, "destroy")};
  discard_layer(container, writes);
  const auto own = with_volumes ? unnamed_volumes_of(scope, container) : std::vector<VolumeMount>();
  if (!own) return own.error();
  Json volumes = Json::array();
  for (const VolumeMount& mount : *own) volumes.push_back(mount.source);
  if (!volumes.empty())
    writes.push_back({released_volumes + container.id, printed(Json{{"volumes", volumes}})});
  if (const auto written = scope.records.write(std::move(writes)); !written) return written.error();
  // Lists remove containers automatically, and removing a volume lists the containers.
  if (volumes.empty() || container.auto_remove) return {};
  return remove_anonymous_volumes(scope, {.volumes = *own});
}

void clean_up_containers(const Scope& scope) {
  static_cast<void>(list_containers(scope));
  remove_released_volumes(scope);
  const auto layers = scope.records.list(unused_layers);
  if (!layers || layers->records.empty()) return;
  const auto agents = scope.client.agent_api().list().get();
  if (!agents) return;
  std::optional<VolumeList> copies;
  for (const hosting::Record& record : layers->records) {
    const auto layer = parse_json(record.value);
    // A container that has moved keeps its earlier layers until it is removed.
    const auto owner =
        scope.records.get(container_key(record.key.substr(record.key.find('/') + 1, 64)));
    if (!layer || !owner || *owner) continue;
    const auto agent =
        std::ranges::find(*agents, AgentId(text_in(*layer, "agent")), &AgentInfo::id);
    if (agent != agents->end() && agent->state != AgentPresence::gone) {
      if (!agent->is_connected) continue;
      const auto removed = scope.client.volume_api()
                               .remove(text_in(*layer, "volume"), {.agent = agent->id.value()})
                               .get();
      if (!removed && removed.error().code != Errc::not_found) continue;
    }
    if (!copies) {
      auto list = scope.client.volume_api().list().get();
      if (!list) return;
      copies = *std::move(list);
    }
    if (remove_moved_layer(scope, *layer, *copies))
      static_cast<void>(scope.records.remove(record.key));
  }
}

Result<Container> ContainerWatch::next() {
  while (changes_.empty() && revision_ != 0) {
    const auto more =
        scope_.records.changes(container_key(id_), revision_, std::chrono::seconds(30));
    if (!more && more.error().code != Errc::truncated) return more.error();
    revision_ = more ? more->revision : 0;
    if (more) changes_.assign(more->changes.begin(), more->changes.end());
  }
  if (changes_.empty()) {
    const auto now = scope_.records.list(container_key(id_));
    if (!now) return now.error();
    revision_ = now->revision;
    if (now->records.empty()) return no_container(id_);
    return decode_container(now->records.front().value, now->records.front().revision);
  }
  const hosting::RecordChange change = std::move(changes_.front());
  changes_.pop_front();
  return change.after ? decode_container(*change.after, change.revision) : no_container(id_);
}

}  // namespace cluster::docker

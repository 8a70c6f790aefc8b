#include <algorithm>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/files/volume_names.hpp"
#include "client/volumes/volume_backups/backups.hpp"

namespace cluster::backups {
namespace {

std::vector<std::string> names_of(const std::vector<Part>& parts) {
  std::vector<std::string> names;
  for (const Part& part : parts) names.push_back(part.name);
  return names;
}

class Backup {
 public:
  Backup(Agents& agents, const Request& request, Catalog catalog)
      : agents_(agents),
        request_(request),
        catalog_(std::move(catalog)),
        files_(request.parts.size()) {}

  Result<void> run(calls::StepRunner& steps, const OnWritten& on_written) {
    using enum calls::StepRetry;
    const bool takes_snapshots = request_.snapshot && request_.command.empty();
    return steps.run({
        {.round = [&] { return choose_time(steps); }},
        // A wrong place is noticed before any task is stopped for it.
        {.run = [&] { return create(0); }},
        {.run = [&] { return takes_snapshots ? save_snapshots() : save_in_turn(); },
         .retry = never},
        {.run = [&] { return agents_.commit(); }},
        {.run = [&] { return publish(on_written); }, .retry = never, .ignores_cancel = true},
        {.is_done = [&] { return !holds_backups(request_.place); },
         .run = [&] { return remove_old_files(); },
         .ignores_cancel = true},
    });
  }

 private:
  using Phase = wire::VolumePhase;
  struct File {
    std::string place;
    std::unique_ptr<Sink> sink;
    Manifest manifest{.format = manifest_format};
  };

  // The previous backup may have taken less than a second.
  Result<bool> choose_time(calls::StepRunner& steps) {
    time_ = agentlib::time_in_names();
    if (catalog_.times().contains(time_) || catalog_.times(unfinished_suffix).contains(time_))
      return steps.wait({});
    return true;
  }

  Result<void> save_snapshots() {
    std::vector<Group> groups = group_parts(request_.parts, GroupBy::agent);
    for (Group& group : groups) {
      if (auto done = start(group, wire::VolumeOperationKind::snapshot_backup); !done) return done;
    }
    Result<void> done = advance(groups, {Phase::prepared, Phase::frozen, Phase::captured});
    for (Group& group : groups) {
      if (done) done = save(group);
    }
    return done;
  }

  // Stops one instance at a time, so that a replicated service stays available.
  Result<void> save_in_turn() {
    std::vector<Group> groups =
        group_parts(request_.parts, request_.command.empty() ? GroupBy::instance : GroupBy::part);
    const bool may_change = request_.stops_tasks || !request_.command.empty();
    for (Group& group : groups) {
      Result<void> done = start(group, wire::VolumeOperationKind::backup);
      if (!done) return done;
      if (may_change && group.parts.size() < files_.size()) is_one_moment_ = false;
      done = advance(*group.operation, {Phase::captured});
      if (done) done = save(group);
      if (!done) return done;
    }
    return {};
  }

  Result<void> start(Group& group, wire::VolumeOperationKind kind) {
    wire::StartVolumeOperation start{
        .kind = kind, .stops_tasks = request_.stops_tasks, .command = request_.command};
    for (const std::size_t i : group.parts)
      start.parts.push_back(
          {.volume = request_.parts[i].name, .identity = request_.parts[i].identity});
    auto operation = agents_.start(request_.parts[group.parts.front()], std::move(start));
    if (!operation) return operation.error();
    group.operation = *std::move(operation);
    return {};
  }

  Result<void> create(std::size_t i) {
    File& file = files_[i];
    if (file.sink) return {};
    if (i < request_.marks.size()) file.manifest.scheduled = request_.marks[i];
    file.place =
        holds_backups(request_.place) ? place_at(request_.parts[i], time_) : request_.place;
    if (file.place == request_.place) Store::remove_unfinished(file.place);
    auto sink = agents_.store().create_backup(file.place);
    if (!sink) return sink.error();
    file.sink = *std::move(sink);
    return {};
  }

  Result<void> save(Group& group) {
    Result<void> done;
    for (const std::size_t i : group.parts) {
      if (done) done = create(i);
      if (done) done = save(*group.operation, request_.parts[i], files_[i]);
    }
    if (done) done = advance(*group.operation, {Phase::finished});
    group.operation.reset();
    return done;
  }

  static Result<void> save(Operation& operation, const Part& part, File& file) {
    Sha256 checksum;
    for (;;) {
      const auto data = operation.read();
      if (!data) return data.error();
      if (data->empty()) break;
      file.sink->expect(std::max(operation.disk_bytes().value_or(0), part.disk_bytes));
      checksum.add(data->view());
      file.manifest.size += data->size();
      if (auto written = file.sink->write(data->view()); !written) return written;
    }
    if (file.manifest.size == 0) {
      return Error{Errc::failed,
                   "the backup of " + part.title() +
                       " is empty, so nothing was written "
                       "or removed; the command must print it to its standard output"};
    }
    file.manifest.sha256 = checksum.hex();
    file.manifest.disk_bytes = operation.disk_bytes().value_or(part.disk_bytes);
    file.manifest.empty_volume = operation.disk_bytes() == 0U;
    return file.sink->finish();
  }

  // Manifests come first, so that no file is ever without one.
  Result<void> publish(const OnWritten& on_written) {
    if (request_.place == "-") return {};
    for (File& file : files_) {
      file.manifest.parts = names_of(request_.parts);
      file.manifest.one_moment = is_one_moment_;
      if (auto done = agents_.store().write_manifest(file.place, file.manifest); !done) return done;
    }
    for (std::size_t i = 0; i < files_.size(); ++i) {
      if (auto done = files_[i].sink->publish(); !done) return done;
      on_written(request_.parts[i], files_[i].place, files_[i].manifest.size);
    }
    if (!is_one_moment_ && request_.command.empty()) {
      agents_.observer().on_warning(
          "the volumes were saved at different moments, so replicas may disagree after "
          "a restore; --snapshot saves one moment");
    }
    return {};
  }

  Result<void> remove_old_files() const {
    const auto catalog = open_catalog(agents_.store(), request_);
    if (!catalog) return catalog.error();
    const Observer& observer = agents_.observer();
    // Credentials for backups may lack the permission to delete.
    for (const std::string& name : catalog->leftovers(time_)) {
      const auto removed = agents_.store().remove_backup(place_within(request_.place, name));
      if (!removed) observer.on_warning(name + " is left: " + removed.error().context);
    }
    if (request_.keep == 0) return {};
    if (const auto times = catalog->times(); times.upper_bound(time_) != times.end()) {
      observer.on_warning("the backup of " + *times.rbegin() +
                          " is dated later than this one, so --keep ignores it; check the clocks");
    }
    const std::vector<std::string> expired = catalog->expired(
        time_, request_.keep, [this](const std::string& time) { return is_usable(time); });
    if (const std::string volume = emptied_volume(expired); !volume.empty()) {
      observer.on_warning(
          "no backup was removed, because the volume " + volume +
          " is empty and had files before; if that is right, delete its older backups");
      return {};
    }
    for (const std::string& name : expired) {
      const std::string place = place_within(request_.place, name);
      if (auto removed = agents_.store().remove_backup(place); !removed) return removed;
      if (name.ends_with(manifest_suffix)) continue;
      observer.on_notice("removed " + place);
      if (request_.on_expired) request_.on_expired(place);
    }
    return {};
  }

  // Returns a volume that is empty now, and whose data may be in one of these files.
  std::string emptied_volume(const std::vector<std::string>& names) const {
    // An archive without files is smaller than this.
    constexpr std::uint64_t empty_archive_size_max = 200;
    for (std::size_t i = 0; i < files_.size(); ++i) {
      if (!files_[i].manifest.empty_volume) continue;
      const Part& part = request_.parts[i];
      for (const std::string& time : catalog_.times()) {
        if (std::ranges::count(names, catalog_.file_of(part.name, time)) == 0) continue;
        const auto manifest = agents_.store().read_manifest(place_at(part, time));
        const auto size = agents_.store().size_of_backup(place_at(part, time));
        if (!manifest || !size) return part.name;
        if (*manifest ? !(*manifest)->empty_volume : *size > empty_archive_size_max)
          return part.name;
      }
    }
    return {};
  }

  bool is_usable(const std::string& time) const {
    return std::ranges::all_of(request_.parts, [&](const Part& part) {
      const auto size = agents_.store().size_of_backup(place_at(part, time));
      const auto manifest = agents_.store().read_manifest(place_at(part, time));
      return size && manifest && *size > 0U && (!*manifest || *size == (*manifest)->size);
    });
  }

  std::string place_at(const Part& part, const std::string& time) const {
    return place_within(request_.place, catalog_.file_of(part.name, time));
  }

  Agents& agents_;
  const Request& request_;
  const Catalog catalog_;    // As it was before this backup.
  std::vector<File> files_;  // One for each part.
  std::string time_;
  bool is_one_moment_ = true;
};

}  // namespace

Result<Catalog> open_catalog(const Store& store, const Request& request) {
  if (request.parts.empty()) return Error{Errc::invalid_argument, "name a volume or an instance"};
  Result<FileSizes> files = FileSizes();
  if (holds_backups(request.place)) {
    files = store.list_backups(request.place);
  } else if (request.parts.size() > 1 || request.keep > 0 || !request.at.empty()) {
    return Error{
        Errc::invalid_argument,
        request.place + " is for one file; name a directory, or an address that ends in a slash"};
  }
  if (!files) return files.error();
  return Catalog(*std::move(files), names_of(request.parts),
                 request.command.empty() ? "tar.zst" : "dump");
}

Result<void> back_up(calls::StepRunner& steps, Agents& agents, const Request& request,
                     const OnWritten& on_written) {
  auto catalog = open_catalog(agents.store(), request);
  if (!catalog) return catalog.error();
  return Backup(agents, request, *std::move(catalog)).run(steps, on_written);
}

}  // namespace cluster::backups

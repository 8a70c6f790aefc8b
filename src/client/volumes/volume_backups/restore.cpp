#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes/compression.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/volume_names.hpp"
#include "client/volumes/volume_backups/backups.hpp"
#include "cluster/text.hpp"

namespace cluster::backups {
namespace {

// The machine that wrote a backup may be this many seconds ahead.
constexpr std::time_t clock_skew_max = 300;

// Converts other forms of a time, such as "2026-01-31T03:00:00+01:00".
std::string as_in_names(const std::string& text) {
  const auto time = parse_utc_time(text);
  if (!time) return text;
  return agentlib::time_in_names(
      std::chrono::floor<std::chrono::seconds>(time->time_since_epoch()).count());
}

class Restore {
 public:
  Restore(Agents& agents, const Request& request)
      : agents_(agents),
        observer_(agents.observer()),
        request_(request),
        groups_(group_parts(request.parts, is_dump() ? GroupBy::part : GroupBy::agent)) {}

  Result<void> run(calls::StepRunner& steps) {
    using enum calls::StepRetry;
    steps.advise("the data is unchanged", Outcome::not_applied);
    Result<void> prepared = steps.run({
        {.run = [&] { return find_files(); }, .retry = never},
        {.run = [&] { return stage(); }, .retry = never},
        // All instances stop before the first is restored, or it would learn their newer data.
        {.run =
             [&] {
               return advance(groups_, {Phase::prepared, Phase::frozen, Phase::captured});
             },
         .retry = never},
        // A command may take long, so it can still be cancelled.
        {.run = [&] { return is_dump() ? Result<void>() : agents_.commit(); }},
    });
    if (!prepared) return prepared;
    steps.advise("the restore may be incomplete, so repeat it", Outcome::maybe);
    return steps.run(
        {{.run = [&] { return apply(); }, .retry = never, .ignores_cancel = !is_dump()}});
  }

 private:
  using Phase = wire::VolumePhase;
  struct File {
    std::string place;
    Manifest manifest;  // It has no checksum if the backup has no manifest.
  };

  bool is_dump() const { return !request_.command.empty(); }

  Result<void> find_files() {
    const auto catalog = open_catalog(agents_.store(), request_);
    if (!catalog) return catalog.error();
    Result<void> done;
    if (holds_backups(request_.place)) {
      const auto choice = catalog->choose(
          as_in_names(request_.at), agentlib::time_in_names(std::time(nullptr) + clock_skew_max));
      if (!choice)
        return Error{choice.error().code, request_.place + " has " + choice.error().context};
      for (const std::string& sentence : choice->skipped) observer_.on_warning(sentence);
      for (const Part& part : request_.parts) {
        if (done)
          done = add_file(place_within(request_.place, catalog->file_of(part.name, choice->time)));
      }
    } else {
      done = add_file(request_.place);
    }
    if (done && !is_dump()) warn_of_inconsistency();
    return done;
  }

  Result<void> add_file(const std::string& place) {
    const auto size = agents_.store().size_of_backup(place);
    if (!size) return size.error();
    const auto manifest = agents_.store().read_manifest(place);
    if (!manifest) return manifest.error();
    if (*size == 0U) return Error{Errc::corrupt, place + " is empty"};
    if (*manifest && *size && **size != (*manifest)->size) {
      return Error{Errc::corrupt,
                   fmt::format("{} is damaged: it has {} bytes, but its manifest says {}; "
                               "choose another backup",
                               place, **size, (*manifest)->size)};
    }
    const std::string name = place == "-" ? "the standard input" : place;
    observer_.on_notice("restoring from " + name);
    if (!*manifest)
      observer_.on_warning(name + " has no manifest, so its size and checksum cannot be verified");
    files_.push_back({place, manifest->value_or(Manifest{.size = size->value_or(0)})});
    return {};
  }

  void warn_of_inconsistency() const {
    const Manifest& manifest = files_.front().manifest;
    std::set<std::string> others(manifest.parts.begin(), manifest.parts.end());
    for (const Part& part : request_.parts) others.erase(part.name);
    if (!others.empty() && others.size() < manifest.parts.size()) {
      observer_.on_warning(
          fmt::format("the backup also has {}, which keep their present data and may then be ahead",
                      fmt::join(others, ", ")));
    }
    if (!manifest.one_moment && group_parts(request_.parts, GroupBy::instance).size() > 1) {
      observer_.on_warning(
          "the instances may have been saved at different moments; if they replicate "
          "each other, rebuild the replicas from the primary");
    }
  }

  Result<void> stage() {
    Result<void> done;
    for (Group& group : groups_) {
      if (done) done = start(group);
    }
    for (const Group& group : groups_) {
      if (done) done = group.operation->is_staged() ? send(group) : verify(group);
    }
    return done;
  }

  Result<void> start(Group& group) {
    using Kind = wire::VolumeOperationKind;
    wire::StartVolumeOperation start{.kind = is_dump() ? Kind::restore_dump : Kind::restore,
                                     .replaces = true,
                                     .stops_tasks = request_.stops_tasks,
                                     .command = request_.command};
    for (const std::size_t i : group.parts) {
      const Manifest& manifest = files_[i].manifest;
      start.parts.push_back({.volume = request_.parts[i].name,
                             .size = manifest.size,
                             .sha256 = manifest.sha256,
                             .disk_bytes = manifest.disk_bytes});
    }
    auto operation = agents_.start(request_.parts[group.parts.front()], std::move(start));
    if (!operation) return operation.error();
    group.operation = *std::move(operation);
    return {};
  }

  // Passes the file's contents to `take`, and then no bytes.
  Result<void> read(const File& file, const std::function<Result<void>(const Bytes&)>& take) const {
    const auto source = agents_.store().open_backup(file.place);
    if (!source) return source.error();
    for (bool is_first = true;; is_first = false) {
      const auto data = (*source)->read();
      if (!data) return data.error();
      if (is_first && data->empty()) return Error{Errc::corrupt, "the backup is empty"};
      if (is_first && !is_dump() && !is_compressed(data->view())) {
        return Error{
            Errc::invalid_argument,
            "cannot use " + file.place + ": it is no tar archive that is compressed with zstd"};
      }
      if (auto taken = take(*data); !taken || data->empty()) return taken;
    }
  }

  Result<void> send(const Group& group) const {
    Result<void> done;
    for (const std::size_t i : group.parts) {
      if (done)
        done = read(files_[i], [&](const Bytes& data) { return group.operation->write(data); });
    }
    return done;
  }

  // Checks a dump that the agent has no space to stage.
  Result<void> verify(const Group& group) const {
    for (const std::size_t i : group.parts) {
      const File& file = files_[i];
      if (file.manifest.size == 0) continue;  // A pipe can be read only once.
      Sha256 checksum;
      Result<void> done = read(file, [&](const Bytes& data) {
        checksum.add(data.view());
        return Result<void>();
      });
      if (!done) return done;
      if (file.manifest.sha256.empty() || checksum.hex() == file.manifest.sha256) continue;
      return Error{Errc::corrupt,
                   file.place + " is damaged: its checksum differs from its manifest"};
    }
    return {};
  }

  // Commands take their turns, and may still fail. Volumes switch together.
  Result<void> apply() {
    Result<void> done;
    if (is_dump()) {
      for (const Group& group : groups_) {
        if (!done) break;
        Operation& operation = *group.operation;
        done = report(group,
                      operation.is_staged() ? advance(operation, {Phase::finished}) : send(group));
      }
    } else {
      for (const Group& group : groups_) group.operation->allow(Phase::finished);
      for (const Group& group : groups_) {
        if (auto switched = report(group, group.operation->await()); done)
          done = std::move(switched);
      }
    }
    return done;
  }

  Result<void> report(const Group& group, Result<void> result) const {
    for (const std::size_t i : group.parts) {
      const Part& part = request_.parts[i];
      if (result)
        observer_.on_notice("restored " + part.title() + (is_dump() ? "" : " on " + part.hostname));
    }
    return result;
  }

  Agents& agents_;
  const Observer& observer_;
  const Request& request_;
  std::vector<Group> groups_;
  std::vector<File> files_;  // One for each part.
};

}  // namespace

Result<void> restore(calls::StepRunner& steps, Agents& agents, const Request& request) {
  return Restore(agents, request).run(steps);
}

}  // namespace cluster::backups

#include "agentlib/volumes/volume_copies.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "agentlib/monitor/disk_accounting.hpp"
#include "agentlib/preparation/volumes.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/storage/arrival_files.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/volumes/operations/volume_operations.hpp"
#include "base/files/volume_names.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

// Keeps `hold` as long as the entry's other holds.
void add_hold(TaskEntry& entry, VolumeHold hold) {
  entry.hold = std::make_shared<std::pair<VolumeHold, VolumeHold>>(entry.hold, std::move(hold));
}

Error busy_volume(const std::string& volume) {
  return {Errc::already_exists, "another copy of the volume " + volume + " is under way"};
}

// Raises the volume's generation if the command has replaced its directory, before tasks can use
// it.
VolumeCopies::OnReady raising_generation(const std::string& directory, const std::string& volume,
                                         VolumeCopies::OnReady on_ready) {
  const auto inode = [path = directory + "/" + volume]() -> ino_t {
    struct stat info {};
    return ::lstat(path.c_str(), &info) == 0 ? info.st_ino : 0;
  };
  return [directory, volume, inode, on_ready = std::move(on_ready)](Result<TaskEntry> entry) {
    if (!entry) return on_ready(std::move(entry));
    const auto release = [directory, volume, inode, before = inode(),
                          held = entry->hold](const void*) {
      if (inode() != before) static_cast<void>(raise_generation(directory, volume));
    };
    entry->hold = VolumeHold(entry->hold.get(), release);
    on_ready(std::move(entry));
  };
}

// `words` are the arguments of `ExecKind::copy_volume`.
Result<void> inherit_roles_of_copies(const std::string& directory,
                                     const std::vector<std::string>& words) {
  Result<void> done;
  for (std::size_t i = 1; done && i < words.size(); i += 2) {
    const std::string& to = words[i + 1];
    if (::access((directory + "/" + to).c_str(), F_OK) != 0 && !to.starts_with(words[i] + ".")) {
      done = inherit_role(directory, words[i], to);
    }
  }
  return done;
}

}  // namespace

VolumeCopies::VolumeCopies(runtime::Host& host, TaskCommands& commands, TaskMonitor& monitor,
                           VolumeCopyOptions options)
    : host_(host),
      monitor_(monitor),
      options_(std::move(options)),
      fetches_(host, commands, *options_.holds, options_.ask, path_of("")),
      arrivals_(host, *this),
      operations_(std::make_unique<VolumeOperations>(host, monitor, *options_.holds,
                                                     options_.directory, options_.supervisor,
                                                     options_.ask, options_.report)) {}

VolumeCopies::~VolumeCopies() = default;

std::string VolumeCopies::path_of(const std::string& volume) const {
  return options_.directory + "/volumes" + (volume.empty() ? "" : "/" + volume);
}

bool VolumeCopies::exists(const std::string& volume) const {
  return ::access(path_of(volume).c_str(), F_OK) == 0;
}

void VolumeCopies::prepare(const wire::StartExec& start, OnReady on_ready) {
  using Kind = wire::ExecKind;
  if (start.kind == Kind::copy_volume) return prepare_local_copies(start, std::move(on_ready));
  if (start.arguments.empty() || !rules::is_scoped_id(start.arguments[0])) {
    return on_ready(Error{Errc::invalid_argument, "name a volume"});
  }
  const std::string& volume = start.arguments[0];
  const std::string option = start.arguments.size() > 1 ? start.arguments[1] : "";
  if (start.kind == Kind::serve_volume) {
    if (auto found = operations_->check_source(volume); !found) return on_ready(found.error());
  }
  if (exists(volume) == (start.kind == Kind::create_volume)) {
    return on_ready(
        exists(volume)
            ? Error{Errc::invalid_argument, "the agent has a volume " + volume + " already"}
            : Error{Errc::not_found, "the agent has no directory " + path_of(volume)});
  }
  TaskEntry entry{
      .session = start.session, .way = exec_read_volume, .arguments = {path_of(volume)}};
  if (start.kind == Kind::serve_volume) {
    entry.way = exec_serve_volume;
    entry.is_check = true;
    if (start.wants_stamps) entry.arguments.emplace_back(stamps_word);
    if (option != "alone") return on_ready(std::move(entry));
    entry.arguments.emplace_back(last_copy_word);
  } else if (start.kind != Kind::read_volume) {
    if (auto allowed = monitor_.disks().check_quota(volume); !allowed)
      return on_ready(allowed.error());
    entry.way = exec_write_volume;
    entry.arguments.push_back(place_of_unfinished(path_of("")));
    on_ready = raising_generation(path_of(""), volume, std::move(on_ready));
  }
  const bool ends_tasks = option == "force" && start.kind != Kind::serve_volume;
  free_all({volume}, ends_tasks, std::move(entry), std::move(on_ready));
}

void VolumeCopies::prepare_local_copies(const wire::StartExec& start, OnReady on_ready) {
  const std::vector<std::string>& words = start.arguments;
  const std::string mode = words.empty() ? "" : words[0];
  const bool may_replace = mode == "replace" || mode == "force";
  const bool is_right = (may_replace || mode == "begin" || mode == "new") && words.size() >= 3 &&
                        words.size() % 2 == 1 && std::ranges::all_of(words, rules::is_scoped_id);
  if (!is_right) return on_ready(Error{Errc::invalid_argument, "name volumes, and their copies"});
  TaskEntry entry{.session = start.session,
                  .way = mode == "begin" ? exec_begin_copies : exec_finish_copies};
  std::vector<std::string> replaced;
  for (std::size_t i = 1; i < words.size(); i += 2) {
    const std::string& from = words[i];
    const std::string& to = words[i + 1];
    if (!exists(from)) return on_ready(Error{Errc::not_found, "the agent has no volume " + from});
    if (auto allowed = monitor_.disks().check_quota(from); !allowed)
      return on_ready(allowed.error());
    if (mode == "new" && exists(to)) {
      return on_ready(Error{Errc::invalid_argument, "the agent has a volume " + to + " already"});
    }
    if (std::string problem = problem_of_copy_name(to); !problem.empty() && !exists(to)) {
      return on_ready(Error{Errc::invalid_argument, std::move(problem)});
    }
    // No task may begin to use the volume while those that do stand still.
    for (const std::string& name : {name_of_copying(to), mode == "begin" ? "" : from}) {
      if (name.empty()) continue;
      VolumeHold hold = options_.holds->take(name);
      if (!hold) return on_ready(busy_volume(name));
      add_hold(entry, std::move(hold));
    }
    entry.arguments.push_back(path_of(from));
    entry.arguments.push_back(path_of(to));
    if (mode == "begin") continue;
    replaced.push_back(to);
    on_ready = raising_generation(path_of(""), to, std::move(on_ready));
    for (const TaskKey& user : monitor_.users_of(from)) {
      entry.variables.push_back(run_directory(options_.directory, user));
    }
  }
  if (mode != "begin") {
    on_ready = after(
        [directory = path_of(""), words] { return inherit_roles_of_copies(directory, words); },
        std::move(on_ready));
  }
  free_all(std::move(replaced), mode == "force", std::move(entry), std::move(on_ready));
}

void VolumeCopies::free_all(std::vector<std::string> volumes, bool ends_tasks, TaskEntry entry,
                            OnReady on_ready) {
  if (volumes.empty()) return on_ready(std::move(entry));
  const std::string volume = std::move(volumes.back());
  volumes.pop_back();
  monitor_.free_volume(
      volume, ends_tasks,
      lifeline_.guard([this, volumes = std::move(volumes), ends_tasks, entry = std::move(entry),
                       on_ready = std::move(on_ready)](Result<VolumeHold> hold) mutable {
        if (!hold) return on_ready(std::move(hold).error());
        add_hold(entry, *std::move(hold));
        free_all(std::move(volumes), ends_tasks, std::move(entry), std::move(on_ready));
      }));
}

VolumeCopies::OnReady VolumeCopies::after(std::function<Result<void>()> work, OnReady on_ready) {
  return [this, work = std::move(work), on_ready = std::move(on_ready)](Result<TaskEntry> entry) {
    if (!entry) return on_ready(std::move(entry));
    run_aside(work, [on_ready, entry](const Result<void>& done) {
      on_ready(done ? entry : done.error());
    });
  };
}

void VolumeCopies::run_aside(std::function<Result<void>()> work, Done done) {
  host_.post_background(
      [&host = host_, work = std::move(work), done = lifeline_.guard(std::move(done))]() mutable {
        Result<void> result = work();
        work = nullptr;  // It may hold a volume.
        host.post([done, result = std::move(result)]() mutable { done(std::move(result)); });
      });
}

void VolumeCopies::read_note(const std::string& volume,
                             std::function<void(Result<ArrivalNote>)> done) {
  const auto note = std::make_shared<Result<ArrivalNote>>(ArrivalNote{});
  run_aside(
      [note, directory = path_of(""), volume] {
        *note = read_arrival_note(directory, volume);
        return Result<void>();
      },
      [note, done = std::move(done)](const Result<void>&) { done(*note); });
}

void VolumeCopies::write_note(const std::string& volume, ArrivalNote note, Done done) {
  fetches_.close(volume);  // A note begins or ends the passes of a move.
  run_aside(
      [directory = path_of(""), volume, note] {
        const Result<void> safe = protect_from_move(directory, volume, note.move);
        return safe ? write_arrival_note(directory, volume, note) : safe;
      },
      std::move(done));
}

void VolumeCopies::copy(const std::string& volume, const admin::AgentTarget& from, bool is_last,
                        Done done) {
  fetches_.pass(volume, from, is_last, std::move(done));
}

void VolumeCopies::cancel_copy(const std::string& volume) { fetches_.cancel(volume); }

void VolumeCopies::find_copy(const std::string& volume, Done done) {
  run_aside(
      [copy = path_of(name_of_incoming(volume))]() -> Result<void> {
        if (::access(copy.c_str(), F_OK) == 0) return {};
        return Error{Errc::not_found, "its copy was removed"};
      },
      std::move(done));
}

void VolumeCopies::take_copy(const std::string& volume, Done done) {
  // If the request has come twice, the instance may run already.
  std::vector<std::string> replaced;
  if (exists(name_of_incoming(volume))) replaced.push_back(volume);
  free_all(std::move(replaced), false, {},
           [this, volume, done = std::move(done)](Result<TaskEntry> freed) {
             run_aside(
                 [directory = path_of(""), volume, freed = std::move(freed)] {
                   return freed ? take_incoming(directory, volume) : freed.error();
                 },
                 done);
           });
}

void VolumeCopies::remove_copy(const std::string& volume, Done done) {
  run_aside(
      [directory = path_of(""), volume, hold = options_.holds->take(name_of_incoming(volume))] {
        return hold ? remove_incoming(directory, volume) : busy_volume(volume);
      },
      std::move(done));
}

}  // namespace cluster::agentlib

#include "agentlib/volumes/volume_copies.hpp"

#include <unistd.h>

#include <utility>

#include "agentlib/storage/arrival_files.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/volumes/operations/volume_operations.hpp"
#include "base/files/volume_names.hpp"

namespace cluster::agentlib {
namespace {

Error busy_volume(const std::string& volume) {
  return {Errc::already_exists, "another copy of the volume " + volume + " is under way"};
}

}  // namespace

VolumeCopies::VolumeCopies(runtime::Host& host, TaskMonitor& monitor, VolumeCopyOptions options)
    : host_(host),
      monitor_(monitor),
      options_(std::move(options)),
      fetches_(host, *options_.holds, options_.ask, path_of("")),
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
  auto take = [this, volume, done = std::move(done)](Result<VolumeHold> freed) {
    run_aside(
        [directory = path_of(""), volume, freed = std::move(freed)] {
          return freed ? take_incoming(directory, volume) : freed.error();
        },
        done);
  };
  // If the request has come twice, the instance may run already.
  if (!exists(name_of_incoming(volume))) return take(VolumeHold());
  monitor_.free_volume(volume, false, lifeline_.guard(std::move(take)));
}

void VolumeCopies::remove_copy(const std::string& volume, Done done) {
  run_aside(
      [directory = path_of(""), volume, hold = options_.holds->take(name_of_incoming(volume))] {
        return hold ? remove_incoming(directory, volume) : busy_volume(volume);
      },
      std::move(done));
}

}  // namespace cluster::agentlib

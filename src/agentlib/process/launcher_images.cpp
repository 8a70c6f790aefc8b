// Answers the leading master's questions about the digests of images, each on a thread of its own.
#include <utility>

#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/model/job.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {

void ProcessLauncher::resolve_image(const wire::ResolveImage& request, OnDigest done) {
  constexpr std::size_t lookups_max = 64;
  const TaskId task(request.task);
  const TaskKey key{jobs_framework(), task};
  if (task && !is_safe(key)) return done(Error{Errc::invalid_argument, "this is no id of a task"});
  if (lookups_.size() >= lookups_max) {
    return done(Error{Errc::overloaded, "the agent is looking up too many images"});
  }
  const auto lookup = lookups_.emplace(lookups_.end());
  auto finish = lifeline_.guard([this, lookup, done = std::move(done)](Result<std::string> digest) {
    lookups_.erase(lookup);
    done(std::move(digest));
  });
  const std::string run = task ? run_directory(options_.directory, key) : "";
  *lookup = start_worker([this, request, run, finish](const std::stop_token& cancel) {
    const ByteView secret = request.credentials.view();
    auto text = request.pulls           ? files_.pull_image(request.image, cancel)
                : request.names_user    ? files_.image_user(request.image, secret, cancel)
                : request.lists_volumes ? files_.list_image_volumes(request.image, secret, cancel)
                                        : files_.resolve_image(request.image, run, secret, cancel);
    host_.post([finish = finish, text = std::move(text)]() mutable { finish(std::move(text)); });
  });
}

}  // namespace cluster::agentlib

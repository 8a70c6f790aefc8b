#include "api/outputs/stage_copies.hpp"

#include <fcntl.h>

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "api/admin/awaited_response.hpp"
#include "api/admin/client.hpp"
#include "api/model/lost_outputs.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/file_messages.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/file_stream.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/whole_file.hpp"
#include "base/files/worker.hpp"
#include "base/random.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {

namespace {

using Clock = std::chrono::steady_clock;

constexpr Duration output_wait = std::chrono::seconds(3);
constexpr std::size_t errors_kept = 4096;

// True if the same copy may succeed later.
bool may_pass(Errc code) { return code == Errc::unreachable || code == Errc::overloaded; }

// The answer to a request that is under way.
class AgentAnswer {
 public:
  AgentAnswer(const AskAgent& ask, const std::optional<admin::AgentTarget>& agent,
              wire::AdminBody request) {
    ask(agent, std::move(request), response_.receiver());
  }

  // Call it once. Every error that is not the request's own fault may pass.
  template <class Answer>
  Result<Answer> wait(const std::stop_token& cancel) {
    auto answer = response_.wait<Answer>(cancel);
    if (answer || cancel.stop_requested()) return answer;
    Error error = std::move(answer).error();
    if (error.code != Errc::invalid_argument && error.code != Errc::overloaded) {
      error.code = Errc::unreachable;
    }
    return error;
  }

 private:
  AwaitedResponse response_;
};

// Creates files from a stream, on a thread of its own.
class StreamedFiles {
 public:
  StreamedFiles() = default;
  StreamedFiles(const StreamedFiles&) = delete;
  ~StreamedFiles() { stream_.close(); }  // The thread ends with the stream.

  Result<void> start(const FilePull& pull) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return system_error("create a pipe", errno);
    stream_ = OwnedFile(ends[1]);
    receiver_ = start_worker([this, &pull, in = ends[0]] {
      const OwnedFile file(in);
      is_complete_ = pull.receive(file.get(), [this](const std::string& what) {
        if (problem_.empty()) problem_ = what;
      });
    });
    return {};
  }
  // Returns false if the receiver has given up.
  bool write(ByteView data) { return write_all(stream_.get(), data) == 0; }
  // Waits for the last file. Returns the first problem, or "".
  std::string finish() {
    stream_.close();
    receiver_.join();
    if (is_complete_) return {};
    return problem_.empty() ? "the files are not complete" : problem_;
  }

 private:
  OwnedFile stream_;
  // These are the receiver's until it has ended.
  bool is_complete_ = false;
  std::string problem_;
  std::jthread receiver_;
};

std::string last_complaint(std::string text) {
  while (text.ends_with('\n')) text.pop_back();
  text.erase(0, text.rfind('\n') + 1);
  return text.empty() ? "its agent could not send all of them" : text;
}

// Passes on the stream to its end, or until `files` takes no more.
Result<void> pass_on_stream(const AskAgent& ask, const FilePull& pull, std::uint64_t command,
                            StreamedFiles& files, std::uint64_t& received,
                            const std::stop_token& cancel) {
  std::string errors;
  std::uint64_t errors_size = 0;
  const auto read_on = [&] {
    return AgentAnswer(
        ask, pull.agent,
        wire::ReadExec{
            .session = command, .output = received, .error = errors_size, .wait = output_wait});
  };
  for (AgentAnswer next = read_on();;) {
    const auto part = next.wait<wire::ExecOutput>(cancel);
    if (!part) return part.error();
    received += part->output.size();
    errors_size += part->error.size();
    errors += part->error.view();
    errors.erase(0, errors.size() - std::min(errors.size(), errors_kept));
    // The agent sends the next part while this one is written.
    if (!part->ended) next = read_on();
    if (auto checked = pull.check(received); !checked) return checked;
    if (!files.write(part->output.view())) return {};
    if (!part->ended) continue;
    if (!part->problem.empty()) return Error{Errc::unreachable, part->problem};
    if (part->exit == TaskExit{}) return {};
    return reasons::complaint_error(last_complaint(errors));
  }
}

class StageCopy {
 public:
  StageCopy(const StageCopyOptions& options, const StageCopyRequest& request,
            const StageFiles& from, const PrepareCall& call)
      : options_(options), request_(request), from_(from), call_(call) {}

  Result<void> run() {
    const TaskKey source{request_.task.framework, TaskId(from_.task)};
    if (!rules::is_scoped_id(from_.task))
      return Error{Errc::invalid_argument, "no task has this id"};
    if (!options_.has_outputs || !options_.has_outputs(source)) {
      if (from_.agent.empty()) return Error{Errc::not_found, outputs_unavailable};
      auto agent = parse_endpoint(from_.agent);
      if (!agent) return std::move(agent).error();
      agent_ = {AgentId(), *std::move(agent)};
      if (options_.needs_agent_id && !locate()) return Error{Errc::not_found, outputs_unavailable};
    }
    auto give_up_at = Clock::now() + options_.patience;
    auto pause = options_.pause;
    std::uint64_t most = 0;
    for (;;) {
      received_ = 0;
      auto copied = attempt();
      // Behind NAT, the address may have led to an agent that does not have the files.
      const bool is_unverified =
          !copied && !may_pass(copied.error().code) && received_ == 0 && agent_ && !agent_->id;
      if (is_unverified && locate() && agent_->id) continue;
      if (copied || !may_pass(copied.error().code)) return copied;
      // An agent that is busy, or has sent more than before, is there.
      if (received_ > most || copied.error().code == Errc::overloaded) {
        most = std::max(most, received_);
        give_up_at = Clock::now() + options_.patience;
      }
      const auto tried = agent_;
      if (!locate()) return Error{Errc::not_found, outputs_unavailable};
      if (agent_ != tried) continue;
      if (Clock::now() + pause >= give_up_at) return copied;
      call_.on_progress("waits for the files of task " + from_.task + ": " +
                        copied.error().context);
      if (!sleep(pause)) return Error{Errc::cancelled, "it was cancelled"};
      pause = std::min(2 * pause, 10 * options_.pause);
    }
  }

 private:
  // Asks the masters for the id and the current address of the source's agent, which also opens the
  // relay to it. Returns false if its files are lost.
  bool locate() {
    if (!options_.ask_masters || !agent_) return true;
    const auto known = read_task_input(
        options_.ask_masters,
        {.task = request_.task.task.value(), .kind = wire::InputKind::outputs, .name = from_.task},
        call_.cancel);
    if (!known) return known.error().code != Errc::not_found;
    const std::size_t space = known->find(' ');
    const auto endpoint = parse_endpoint(known->substr(space + 1));
    if (endpoint) agent_ = {AgentId(known->substr(0, space)), *endpoint};
    return true;
  }

  // Returns false if it was cancelled.
  bool sleep(Clock::duration pause) const {
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    never.wait_for(lock, call_.cancel, pause, [] { return false; });
    return !call_.cancel.stop_requested();
  }

  // Returns an empty directory for the files. No link in the sandbox leads out of it.
  Result<OwnedFile> make_place() {
    auto root = ConfinedDirectory::open(request_.sandbox);
    if (!root) return std::move(root).error();
    const auto path = plain_path(from_.path);
    if (!path) return path.error();
    // An earlier attempt may have left files that cannot be written again.
    if (std::exchange(has_begun_, true)) {
      const auto place = root->find(*path);
      if (!place) return place.error();
      remove_own_tree("/proc/self/fd/" + std::to_string(place->directory) + "/" + place->name);
    }
    auto opened = root->open_directory(*path);
    if (opened || opened.error().code != Errc::invalid_argument) return opened;
    return Error{Errc::failed, opened.error().context};  // The caller has not chosen this path.
  }

  Result<void> attempt() {
    const auto place = make_place();
    if (!place) return place.error();
    const FileDestination to{.path = "/proc/self/fd/" + std::to_string(place->get()),
                             .takes_all_links = options_.has_outputs != nullptr};
    FilePull pull{.agent = agent_,
                  .start = {.framework = request_.task.framework,
                            .task = TaskId(from_.task),
                            .kind = wire::ExecKind::read_outputs,
                            .arguments = {request_.task.task.value()}}};
    pull.receive = [&](int in, const Complaint& complain) {
      return receive_files(in, to, [&](std::string what) {
        // Nobody knows the directory by its descriptor.
        if (const std::size_t at = what.find(to.path + "/"); at != std::string::npos)
          what.erase(at, to.path.size() + 1);
        complain(what);
      });
    };
    pull.check = [this](std::uint64_t received) {
      received_ = received;
      return check_room();
    };
    return pull_files(options_.ask, pull, call_.cancel);
  }

  Result<void> check_room() const {
    if (options_.is_full && options_.is_full()) {
      return Error{Errc::disk_full, "there is no room for them on the agent's disk"};
    }
    if (request_.bytes_max != 0 && received_ > request_.bytes_max) {
      return Error{Errc::too_large, "they are larger than the task's disk of " +
                                        std::to_string(request_.bytes_max >> 20) +
                                        " MB; ask for more `disk`"};
    }
    call_.on_progress("copying the files of task " + from_.task + ", " +
                      std::to_string(received_ >> 20) + " MB");
    return {};
  }

  const StageCopyOptions& options_;
  const StageCopyRequest& request_;
  const StageFiles& from_;
  const PrepareCall& call_;
  std::optional<admin::AgentTarget> agent_;  // None: this agent has the files.
  bool has_begun_ = false;
  std::uint64_t received_ = 0;  // In this attempt.
};

}  // namespace

Result<void> pull_files(const AskAgent& ask, const FilePull& pull, const std::stop_token& cancel) {
  StreamedFiles files;
  if (auto opened = files.start(pull); !opened) return opened;
  wire::StartExec start = pull.start;
  start.session = system_random();
  std::uint64_t received = 0;
  const auto started = AgentAnswer(ask, pull.agent, start).wait<wire::Done>(cancel);
  auto sent = started ? pass_on_stream(ask, pull, start.session, files, received, cancel)
                      : Result<void>(started.error());
  ask(pull.agent, wire::ControlExec{.session = start.session, .close = true},
      [](const Result<wire::AdminBody>&) {});
  if (!sent) return sent;
  std::string problem = files.finish();
  if (problem.empty()) return {};
  // A full disk may be the reason.
  if (auto checked = pull.check(received); !checked) return checked;
  return Error{Errc::failed, std::move(problem)};
}

Result<void> copy_stage_files(const StageCopyOptions& options, const StageCopyRequest& request,
                              const StageFiles& from, const PrepareCall& call) {
  auto copied = StageCopy(options, request, from, call).run();
  if (copied || copied.error().code == Errc::cancelled) return copied;
  Error error = std::move(copied).error();
  error.context =
      copy_failed_prefix + from.task + copy_failed_infix + from.agent + ": " + error.context;
  return error;
}

Result<std::string> read_task_input(const AskMasters& ask, wire::ReadTaskInput request,
                                    const std::stop_token& cancel) {
  if (!ask) return Error{Errc::invalid_argument, "this agent has no masters"};
  for (std::string all;;) {
    AwaitedResponse response;
    ask(request, response.receiver());
    const auto part = response.wait<wire::LogChunk>(cancel);
    if (!part) return part.error();
    all += part->data.view();
    if (part->ended) return all;
    request.first = part->offset;
  }
}

}  // namespace cluster::agentlib

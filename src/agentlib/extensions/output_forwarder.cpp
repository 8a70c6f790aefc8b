#include "agentlib/extensions/output_forwarder.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <sstream>

#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/files/whole_file.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t forwarded_size_max = 256 * 1024;
constexpr std::chrono::milliseconds look_pause{200};
constexpr std::chrono::seconds refusal_pause{1};
// Beside the sandbox: how much of each output file the sink has.
constexpr const char* progress_file = "forwarded";

// Changes whenever something is written to the file.
std::string state_of(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return "none";
  return std::to_string(info.st_ino) + " " + std::to_string(info.st_size) + " " +
         std::to_string(info.st_mtim.tv_sec) + " " + std::to_string(info.st_mtim.tv_nsec);
}

}  // namespace

OutputForwarder::OutputForwarder(runtime::Host& host, std::unique_ptr<Launcher> inner,
                                 std::string agent_directory, OutputSink sink)
    : LauncherLayer(std::move(inner)),
      host_(host),
      directory_(std::move(agent_directory)),
      sink_(std::move(sink)),
      on_complete_([&host, forget = lifeline_.guard([this](const TaskKey& key) {
        if (forgotten_.erase(key) > 0) forget_now(key);
      })](const TaskKey& key) { host.post([forget, key]() mutable { forget(key); }); }),
      worker_(start_worker([this](const std::stop_token& stop) { work(stop); })) {}

OutputForwarder::~OutputForwarder() {
  worker_.request_stop();
  worker_.join();
}

void OutputForwarder::start(LaunchObserver& observer, const std::vector<TaskRow>& known) {
  for (const TaskRow& row : known) follow(row.key, row.spec, is_terminal(row.status.state));
  LauncherLayer::start(observer, known);
}

void OutputForwarder::launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) {
  // The sandbox of an earlier task with this id is replaced now.
  if (forgotten_.erase(key) > 0) forget_now(key);
  {
    std::lock_guard lock(mutex_);
    tasks_.erase(key);
  }
  LauncherLayer::launch(key, spec, ends_with_agent);
  follow(key, spec, false);
}

void OutputForwarder::restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
                              std::uint32_t restarts) {
  follow(key, spec, false);
  LauncherLayer::restart(key, spec, ends_with_agent, restarts);
}

void OutputForwarder::forget(const TaskKey& key) {
  {
    std::lock_guard lock(mutex_);
    if (tasks_.contains(key)) {
      forgotten_.insert(key);
      return;
    }
  }
  forget_now(key);
}

void OutputForwarder::forget_now(const TaskKey& key) { LauncherLayer::forget(key); }

void OutputForwarder::on_task_ended(const TaskKey& key, const TaskEnd& end) {
  follow(key, {}, true);
  LauncherLayer::on_task_ended(key, end);
}

std::vector<OutputForwarder::Stream> OutputForwarder::streams_of(const TaskKey& key,
                                                                 const Bytes& spec) const {
  std::vector<std::string> containers{""};
  if (const auto decoded = wire::decode_task_spec(spec.view())) {
    for (const TaskContainer& one : decoded->settings.containers) containers.push_back(one.name);
  }
  std::vector<Stream> streams;
  for (const std::string& container : containers) {
    streams.push_back({.container = container});
    streams.push_back({.container = container, .standard_error = true});
  }
  // An earlier agent may have passed on a part.
  std::istringstream progress(
      read_file(task_directory(directory_, key) + "/" + progress_file).value_or(""));
  std::string file;
  for (std::uint64_t offset = 0; progress >> file >> offset;) {
    for (Stream& stream : streams) {
      if (output_name(stream.container, stream.standard_error) == file) stream.offset = offset;
    }
  }
  return streams;
}

void OutputForwarder::follow(const TaskKey& key, const Bytes& spec, bool has_ended) {
  std::lock_guard lock(mutex_);
  const auto [task, is_new] = tasks_.try_emplace(key);
  task->second.has_ended = has_ended;
  if (is_new) {
    task->second.number = ++last_number_;
    task->second.streams = streams_of(key, spec);
  }
  changed_.notify_all();
}

void OutputForwarder::work(const std::stop_token& stop) {
  for (std::unique_lock lock(mutex_);;) {
    const bool is_last_round = stop.stop_requested();
    const std::map<TaskKey, Task> tasks = tasks_;
    lock.unlock();
    bool is_refused = false;
    for (const auto& [key, before] : tasks) {
      Task task = before;
      if (!pass_on(key, task)) is_refused = true;
      std::lock_guard guard(mutex_);
      const auto now = tasks_.find(key);
      if (now == tasks_.end() || now->second.number != task.number) continue;  // It was replaced.
      now->second.streams = task.streams;
      const bool is_over = std::all_of(task.streams.begin(), task.streams.end(),
                                       [](const Stream& stream) { return stream.is_over; });
      if (!is_over || !now->second.has_ended) continue;
      tasks_.erase(now);
      on_complete_(key);
    }
    if (is_last_round) return;
    lock.lock();
    if (tasks_.empty()) {
      changed_.wait(lock, stop, [this] { return !tasks_.empty(); });
    } else {
      const auto pause = is_refused ? std::chrono::milliseconds(refusal_pause) : look_pause;
      changed_.wait_for(lock, stop, pause, [] { return false; });
    }
  }
}

// Returns false if the sink did not take everything.
bool OutputForwarder::pass_on(const TaskKey& key, Task& task) {
  bool is_taken = true;
  bool has_moved = false;
  std::string progress;
  for (Stream& stream : task.streams) {
    const std::uint64_t before = stream.offset;
    if (!pass_on(key, stream, task.has_ended)) is_taken = false;
    has_moved = has_moved || stream.offset != before;
    progress += output_name(stream.container, stream.standard_error) + " " +
                std::to_string(stream.offset) + "\n";
  }
  if (has_moved) write_file(task_directory(directory_, key), progress_file, progress, {});
  return is_taken;
}

bool OutputForwarder::pass_on(const TaskKey& key, Stream& stream, bool has_ended) {
  const std::string file = output_name(stream.container, stream.standard_error);
  if (!has_ended) stream.is_over = false;  // It was restarted.
  for (;;) {
    std::string state = state_of(output_directory(directory_, key) + "/" + file);
    if ((!has_ended || stream.is_over) && state == stream.state) return true;
    auto part = with_output_directory(directory_, key, [&](const std::string& sandbox) {
      return read_log(sandbox, file.c_str(), stream.offset, forwarded_size_max);
    });
    if (!part) part = LogPart{.offset = stream.offset, .reached_end = true};  // It is gone.
    const bool is_last = has_ended && part->reached_end;
    if (!part->data.empty() || is_last) {
      const auto taken = sink_({.framework = key.framework,
                                .task = key.task,
                                .container = stream.container,
                                .standard_error = stream.standard_error,
                                .offset = part->offset,
                                .data = part->data.view(),
                                .ended = is_last});
      if (!taken) return false;
    }
    stream.offset = part->offset + part->data.size();
    stream.is_over = is_last;
    if (!part->reached_end) continue;
    stream.state = std::move(state);
    return true;
  }
}

}  // namespace cluster::agentlib

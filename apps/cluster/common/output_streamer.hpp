// Copies the output of tasks from their agents to a sink as it appears.
//
// If an agent is unreachable or has moved, the leading master is asked for its address, and reading
// continues where it stopped. Used only on the node thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "admin/client.hpp"
#include "runtime/host.hpp"
#include "wire/file_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {

class OutputStreamer {
 public:
  struct Hooks {
    std::function<void(const TaskKey&, bool standard_error, ByteView)> on_data;
    // Called when a stream is over. `problem` is empty if it was read to its end, and otherwise
    // says why not.
    std::function<void(const TaskKey&, bool standard_error, const std::string& problem)> on_end;
    // If set, it is called instead of `on_data`.
    std::function<void(const TaskKey&, bool standard_error, const wire::LogChunk&)> on_chunk{};
  };

  // `query` must match the tasks that are added. With `follow`, a stream ends when its task does.
  // Otherwise it ends at the current end of the file.
  OutputStreamer(admin::Client&, runtime::Host&, wire::GetTasks query, bool follow, Hooks);

  // Streams that are added later begin where this request does (`lines`, `since`, `only_new`), and
  // have times if it asks for them.
  void begin_at(wire::ReadTaskLog wanted) { wanted_ = std::move(wanted); }
  // How long to wait for the agent of an ended task, which may be restarting.
  void set_patience(Duration patience) { patience_ = patience; }
  void add(const TaskKey&, bool standard_error);
  // Continues the streams of a task that was lost and has returned. Does nothing for other tasks.
  void resume(const TaskKey&);
  bool is_idle() const;  // True if every stream has ended.

 private:
  struct StreamKey {
    TaskKey task;
    bool standard_error;
    friend auto operator<=>(const StreamKey&, const StreamKey&) = default;
  };
  struct Stream {
    std::uint64_t offset = 0;
    bool has_begun = false;  // The agent has said where the stream begins.
    bool reading = false;
    bool ended = false;
    bool was_lost = false;  // It has ended because its task was lost.
    bool told_gap = false;
    Time retry_at{};               // Do not read before this time.
    Time gone_since = time_never;  // The time of the first failure since the last success.
  };
  struct Place {
    Endpoint endpoint;
    bool over = false;  // The task has ended.
    bool lost = false;  // The task was lost with its agent.
  };

  void step();
  void locate();
  void located(Result<wire::TaskRows>);
  void end_forgotten(const std::vector<wire::TaskRow>& known);
  void read(const StreamKey&, Stream&, const Endpoint&);
  void received(const StreamKey&, Result<wire::LogChunk>);
  void failed(const StreamKey&, Stream&, const Error&);
  void end(const StreamKey&, Stream&, const std::string& problem);
  void wake_at(Time);

  admin::Client& admin_;
  runtime::Host& host_;
  wire::GetTasks query_;
  bool follow_;
  Hooks hooks_;
  wire::ReadTaskLog wanted_;
  Duration patience_ = std::chrono::seconds(10);
  std::map<StreamKey, Stream> streams_;
  std::map<TaskKey, Place> places_;
  bool locating_ = false;
  bool locate_wanted_ = false;
  bool has_told_gone_ = false;  // The user knows that an agent does not answer.
  Time next_wake_ = time_never;
  Time locate_at_{};
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::app

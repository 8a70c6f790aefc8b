// Runs health checks inside tasks: commands in the task's container, the others in its network.
//
// A limited number of checks runs at a time; the others wait in the queue of their project. Each
// project may run a few beyond the limit, because those of another may hang. A check that this
// machine could not start says nothing about its task, so it is tried again.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "agentlib/access/task_commands.hpp"
#include "agentlib/health/prober.hpp"

namespace cluster::agentlib {

class TaskProber final : public Prober {
 public:
  static constexpr std::size_t running_max_default = 128;

  // `commands` must outlive this.
  TaskProber(runtime::Host& host, TaskCommands& commands,
             std::size_t running_max = running_max_default);
  ~TaskProber() override { abandon_all(); }

  void begin(const TaskKey& task, std::uint64_t number, const HealthCheck& check,
             Done done) override {
    begin_in({}, task, number, check, std::move(done));
  }
  void begin_in(const std::string& container, const TaskKey& task, std::uint64_t number,
                const HealthCheck& check, Done done) override;
  void on_queue(OnQueue on_queue) override { on_queue_ = std::move(on_queue); }
  void abandon(const TaskKey& task, std::uint64_t number) override;
  void abandon_all() override;

 private:
  using Key = std::pair<TaskKey, std::uint64_t>;
  struct Check {
    TaskEntry entry;
    Done done;
    bool is_running = false;   // False: it waits.
    std::uint64_t output = 0;  // Bytes of output that were read.
    std::uint64_t error = 0;
    std::string last_words{};  // The end of its output, to explain a failure.
  };

  struct Project {
    std::size_t running = 0;
    std::deque<Key> waiting{};  // May also have checks that were abandoned.
  };

  Project& project_of(const TaskKey&);
  bool has_room(const Project&) const;
  void start(const Key& key, Check& check);
  void start_waiting();
  void on_not_started(const Key& key, Check& check, const Error& why);
  void tell_queue(const Key& key, bool waits);
  void read(const Key& key);
  void on_output(const Key& key, std::uint64_t session, Result<wire::AdminBody> body);
  void finish(const Key& key, const std::string& problem);
  void close(const Check& check);

  runtime::Host& host_;
  TaskCommands& commands_;
  const std::size_t running_max_;
  std::size_t running_ = 0;
  std::map<Key, Check> checks_;
  std::map<std::string, Project> projects_;
  OnQueue on_queue_;
  std::unique_ptr<runtime::Alarm> retry_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib

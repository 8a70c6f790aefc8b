// Serves the agent's admin lane: logs of its tasks, commands inside them, its metrics, and the
// request to stop. Whoever is no master needs rights, about which `gate` asks the leading master.
// Node thread only; files are read on the disk thread.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agentlib/access/task_commands.hpp"
#include "agentlib/access_gate.hpp"
#include "agentlib/history/history_service.hpp"
#include "agentlib/launcher.hpp"
#include "agentlib/modules/images_module.hpp"
#include "agentlib/modules/volumes_module.hpp"
#include "agentlib/monitor/task_monitor.hpp"
#include "agentlib/owned_requests.hpp"
#include "api/admin/relay/acceptor.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/file_messages.hpp"
#include "cluster/metrics.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

struct LogPart;

class AdminService final : public relay::ClientHandler {
 public:
  // `is_open` returns true if the task may still write, and `executor_of` names the executor that
  // runs the task; empty: the task has a process of its own. What is passed by reference
  // must outlive this.
  AdminService(runtime::Host& host, AccessGate& gate, Launcher& launcher, TaskCommands& commands,
               TaskMonitor& monitor, VolumeRequests& copies, ImageRequests* images,
               bool has_network, std::vector<std::string> host_paths, std::string agent_directory,
               std::function<bool(const TaskKey&)> is_open,
               std::function<bool(const TaskKey&)> is_confined,
               std::function<TaskId(const TaskKey&)> executor_of,
               std::function<void(bool kill_tasks)> on_stop_requested,
               std::function<Metrics()> metrics_of_all);
  ~AdminService() override;

  relay::Acceptor& connections() { return connections_; }
  HistoryService& history() { return history_; }

  void on_open(runtime::SessionId session, Caller caller) override;
  void on_message(runtime::SessionId session, Bytes message) override;
  void on_close(runtime::SessionId session, const Error& why) override;

  // Handles a request of this process like one of a master. Calls `on_answer` once, perhaps inside
  // this call. Close commands that you start with it (ControlExec).
  using OnAnswer = std::function<void(wire::AdminBody)>;
  void ask(const wire::AdminBody& body, OnAnswer on_answer);

  Metrics metrics() const;

 private:
  // A request for a log that has no response yet.
  struct Reader {
    runtime::SessionId session;
    std::uint64_t id = 0;
    wire::ReadTaskLog question;
    Time until{};
    Time again_at = time_never;  // When to read again, while it waits for the task to write.
    bool is_gone = false;        // Its session closed while its file was being read.
  };
  using Readers = std::list<Reader>;

  // A request needs this right for a task, or for the whole agent if `task` is empty.
  struct Need {
    Right right = Right::view;
    TaskKey task;
    TaskId reader{};  // See `AccessQuery`, also for `volume` and `job`.
    std::string volume{};
    std::string job{};
    bool is_met = false;  // Nothing more is asked, so the copy survives a change of masters.
    bool outlives_session = false;  // A command goes on without the session for a while.
    bool enters_task = false;       // See `AccessQuery`.
    bool is_reported = false;       // See `AccessQuery`.
  };

  Need need_of(runtime::SessionId session, const wire::AdminBody& body) const;
  void serve(runtime::SessionId session, std::uint64_t id, const wire::AdminBody& body);
  void serve_admitted(runtime::SessionId session, std::uint64_t id, const Caller&,
                      const wire::AdminBody& body);
  void answer(runtime::SessionId session, std::uint64_t id, wire::AdminBody body);
  void refuse(runtime::SessionId session, std::uint64_t id, Errc code, std::string why);
  // Returns false if the message does not concern a command inside a task.
  bool serve_exec(runtime::SessionId session, std::uint64_t id, const wire::AdminBody& body);
  void start_exec(runtime::SessionId session, std::uint64_t id, const wire::StartExec&);
  // Asks for no more rights for this copy, so that it survives a change of masters. Refuses the
  // number of a command in a task, and returns false.
  bool trust_copy(runtime::SessionId session, std::uint64_t id, std::uint64_t copy);
  void start_copy(runtime::SessionId session, std::uint64_t id, const wire::StartExec&);
  void start_job_file_copy(runtime::SessionId session, std::uint64_t id, const wire::StartExec&);
  TaskCommands::Answer answerer(runtime::SessionId session, std::uint64_t id);
  void begin_read(runtime::SessionId session, std::uint64_t id, const wire::ReadTaskLog&);
  void hold(runtime::SessionId session, std::uint64_t id, const wire::ReadTaskLog&);
  void read(Readers::iterator reader);
  void on_read(Readers::iterator reader, bool was_open, Result<LogPart> part,
               std::vector<wire::LogTime> times);
  void expect_echo(const TaskKey&);
  void on_wake();
  void set_alarm();

  runtime::Host& host_;
  AccessGate& gate_;
  Launcher& launcher_;
  TaskCommands& commands_;
  TaskMonitor& monitor_;
  VolumeRequests& copies_;
  ImageRequests* const images_;  // It is null without the module.
  const bool has_network_;
  const std::vector<std::string> host_paths_;
  std::map<runtime::SessionId, Caller> sessions_;
  // The commands that each session has started, and what they need. Most end with it.
  std::map<runtime::SessionId, std::map<std::uint64_t, Need>> started_;
  std::string directory_;
  std::function<bool(const TaskKey&)> is_open_;
  std::function<bool(const TaskKey&)> is_confined_;
  std::function<TaskId(const TaskKey&)> executor_of_;
  std::function<void(bool)> on_stop_requested_;
  std::function<Metrics()> metrics_of_all_;
  Readers readers_;
  std::map<TaskKey, Time> echo_until_;
  std::unique_ptr<runtime::Alarm> alarm_;
  std::map<std::uint64_t, OnAnswer> asked_;  // Requests of this process, which have session 0.
  std::uint64_t last_asked_ = 0;
  std::uint64_t questions_ = 0;
  std::uint64_t garbage_ = 0;
  HistoryService history_{host_, gate_, monitor_, directory_, is_open_};
  OwnedRequests owned_{host_, gate_, directory_};
  relay::Acceptor connections_{host_, *this};
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib

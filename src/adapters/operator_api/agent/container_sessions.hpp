// Commands inside running tasks, and the output of tasks, as Mesos' agent API streams them: the
// "debug sessions" of `dcos task exec`. Node thread only.
//
// A session is a nested container, whose parent is the container of a task (`container_id`). It
// ends with its connection.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "adapters/operator_api/agent/container_input.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "api/model/task_key.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/exec_messages.hpp"
#include "cluster/agent.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"
#include "schema/mesos/agent.pb.h"

namespace cluster::gateway {

std::string missing_container(const std::string& id);  // Returns the text for status 404.

class ContainerSessions {
 public:
  using Call = mesos::agent::Call;
  using Reply = std::shared_ptr<HttpReply>;

  // The agent must outlive this object.
  ContainerSessions(Agent&, runtime::Host&);
  ContainerSessions(const ContainerSessions&) = delete;
  ContainerSessions& operator=(const ContainerSessions&) = delete;
  ~ContainerSessions();

  // Runs the command, and streams its output.
  void launch(const Call::LaunchNestedContainerSession&, const AnswerFormat&, const Reply&);
  // Streams what a task writes, from its beginning.
  void attach_output(const mesos::ContainerID&, const AnswerFormat&, const Reply&);
  void write_input(const std::string& id, std::vector<Call> calls, ContainerInput::OnWritten);
  // Responds with the result of a session, once it has ended.
  void wait(const mesos::ContainerID&, mesos::Format, const Reply&);
  void kill(const mesos::ContainerID&, int signal, const Reply&);
  void remove(const mesos::ContainerID&, const Reply&);
  TaskKey task_of(const std::string& id) const;  // Empty: there is no such session.

 private:
  struct Waiting {
    mesos::Format format{};
    Reply reply;
  };
  struct Session {
    std::uint64_t command = 0;  // Its number in the messages of the agent.
    TaskKey task{};
    mesos::Format format{};
    std::shared_ptr<HttpStream> stream{};
    std::uint64_t output = 0;  // Counts the received bytes.
    std::uint64_t error = 0;
    std::uint64_t input = 0;  // Counts the written bytes.
    std::vector<Waiting> waiting{};
    std::shared_ptr<const wire::ExecOutput> result{};  // Set at the end.
  };
  // The output of a task that somebody reads.
  struct Follower {
    TaskKey task;
    mesos::Format format{};
    std::shared_ptr<HttpStream> stream{};
    std::uint64_t offsets[2] = {0, 0};  // The positions in stdout and stderr.
    int open = 2;                       // How many of them have not ended.
    bool is_gone = false;               // The client has closed the connection.
  };

  // Calls `f(answer)` later, unless this object is destroyed before.
  template <class F>
  void ask(wire::AdminBody, F f);
  void read_next(const std::string& id);
  void on_output(const std::string& id, const wire::AdminBody&);
  void finish(Session&, wire::ExecOutput);
  void write_next(const std::string& id, std::vector<Call> calls, std::size_t next,
                  ContainerInput::OnWritten);
  void follow(const std::shared_ptr<Follower>&, bool standard_error);
  // Calls `go_on` once the client has received most of the output.
  void after_sending(std::shared_ptr<HttpStream>, std::function<void()> go_on);
  Session* find(const mesos::ContainerID&, const Reply&);

  Agent& agent_;
  runtime::Host& host_;
  // By the id of the container. Those that have ended stay until somebody has seen the result, or
  // until there are many.
  std::map<std::string, Session> sessions_;
  std::vector<std::pair<std::shared_ptr<HttpStream>, std::function<void()>>> slow_;
  std::unique_ptr<runtime::Alarm> alarm_;  // To look at `slow_` again.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway

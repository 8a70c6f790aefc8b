#include "agentlib/access/task_commands.hpp"

#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "agentlib/access/slot_shares.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/check.hpp"
#include "base/task/setting_checks.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t operators_sessions_max = 256;
constexpr std::size_t copies_max = 16;  // More would be no faster together.
constexpr std::chrono::milliseconds reap_pause{50};

}  // namespace

TaskCommands::TaskCommands(runtime::Host& host, std::string agent_directory, std::string supervisor)
    : host_(host),
      directory_(std::move(agent_directory)),
      supervisor_(std::move(supervisor)),
      wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  CLUSTER_CHECK(wake_ >= 0, "the agent has a descriptor for its commands", errno);
}

TaskCommands::~TaskCommands() {
  if (thread_.joinable()) {
    {
      std::lock_guard lock(mutex_);
      is_over_ = true;
    }
    ::eventfd_write(wake_, 1);
    thread_.join();
  }
  ::close(wake_);
}

TaskCommands::Answer TaskCommands::on_node(Answer answer) {
  return [&host = host_, answer = std::move(answer)](Result<wire::AdminBody> body) {
    host.post([answer, body = std::move(body)]() mutable { answer(std::move(body)); });
  };
}

void TaskCommands::give(Command command) {
  {
    std::lock_guard lock(mutex_);
    commands_.push_back(std::move(command));
  }
  if (thread_.joinable()) {
    ::eventfd_write(wake_, 1);
    return;
  }
  // Signals to the host's process must not be handled on this thread.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread([this] { work(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void TaskCommands::start(const TaskEntry& entry, Answer answer) {
  give([this, entry, answer = on_node(std::move(answer))] { begin(entry, answer); });
}

void TaskCommands::write(const wire::WriteExec& message, Answer answer) {
  give([this, message, answer = on_node(std::move(answer))] {
    with(message.session, answer, [&](ExecSession& one) { one.write(message, answer); });
  });
}

void TaskCommands::read(const wire::ReadExec& message, Answer answer) {
  give([this, message, answer = on_node(std::move(answer))] {
    with(message.session, answer,
         [&](ExecSession& one) { one.read(message, answer, Clock::now()); });
  });
}

void TaskCommands::control(const wire::ControlExec& message, Answer answer) {
  give([this, message, answer = on_node(std::move(answer))] {
    with(message.session, answer, [&](ExecSession& one) {
      one.control(message);
      answer(wire::AdminBody(wire::Done{}));
    });
    if (message.close) remove(message.session);
  });
}

void TaskCommands::close(std::uint64_t session) {
  give([this, session] { remove(session); });
}

template <class F>
void TaskCommands::with(std::uint64_t session, const Answer& answer, F f) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) {
    return answer(Error{Errc::not_found,
                        "this command is not known here: its agent may have been restarted"});
  }
  found->second.keep_alive(Clock::now());
  f(found->second);
}

void TaskCommands::begin(const TaskEntry& entry, const Answer& answer) {
  if (sessions_.contains(entry.session))
    return answer(wire::AdminBody(wire::Done{}));  // The request came twice.
  const bool is_copy = entry.way == exec_read_outputs || entry.way == exec_read_job_files;
  if (is_copy && copies_.size() >= copies_max) {
    return answer(Error{Errc::overloaded, "it sends files to other tasks; try again"});
  }
  if (!entry.is_check && of_operators_.size() >= operators_sessions_max) {
    return answer(
        Error{Errc::overloaded, "too many commands run in this agent's tasks; try again"});
  }
  std::string owner;
  if (!entry.is_check && entry.has_share) {
    owner = slot_owner_of_task(directory_, entry.task);
    const auto held =
        std::ranges::count_if(of_operators_, [&](const auto& one) { return one.second == owner; });
    const auto fits =
        check_slot_share(owner, static_cast<std::size_t>(held),
                         operators_sessions_max - of_operators_.size(), "exec sessions");
    if (!fits) return answer(fits.error());
  }
  if (!entry.container.empty() && !rules::is_container_name(entry.container)) {
    return answer(Error{Errc::invalid_argument, "a container's name is of a-z, 0-9 and -"});
  }
  const std::string run =
      container_directory(run_directory(directory_, entry.task), entry.container);
  if (!entry.container.empty() && ::access(run.c_str(), F_OK) != 0) {
    return answer(Error{Errc::not_found, "the task has no container " + entry.container});
  }
  const bool is_input = entry.way == exec_input;
  auto process = is_input ? connect_input(run, entry.size) : start_exec(supervisor_, run, entry);
  if (!process) return answer(std::move(process).error());
  sessions_.try_emplace(entry.session, *process, is_input || entry.way.starts_with(exec_terminal),
                        Clock::now());
  if (!entry.is_check) of_operators_.emplace(entry.session, owner);
  if (is_copy) copies_.insert(entry.session);
  answer(wire::AdminBody(wire::Done{}));
}

void TaskCommands::remove(std::uint64_t session) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  leave(found->second);
  sessions_.erase(found);
  of_operators_.erase(session);
  copies_.erase(session);
}

void TaskCommands::leave(const ExecSession& session) {
  if (session.supervisor() > 0) leaving_.push_back(session.supervisor());
}

void TaskCommands::reap() {
  std::erase_if(leaving_, [](const pid_t supervisor) {
    return ::waitpid(supervisor, nullptr, WNOHANG) != 0;
  });
}

void TaskCommands::work() {
  while (take_commands()) {
    const auto now = Clock::now();
    std::vector<std::uint64_t> abandoned;
    for (auto& [id, session] : sessions_) {
      session.on_time(now);
      if (session.is_abandoned(now)) abandoned.push_back(id);
    }
    for (const std::uint64_t id : abandoned) remove(id);
    reap();
    wait_for_files();
  }
  for (auto& [id, session] : sessions_) {
    session.control({.signal = SIGKILL});
    leave(session);
  }
  sessions_.clear();
  // They end at once, or half a second after the end of their link.
  for (const pid_t supervisor : leaving_) {
    while (::waitpid(supervisor, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
}

bool TaskCommands::take_commands() {
  for (;;) {
    Command command;
    {
      std::lock_guard lock(mutex_);
      if (is_over_) return false;
      if (commands_.empty()) return true;
      command = std::move(commands_.front());
      commands_.pop_front();
    }
    command();
  }
}

void TaskCommands::wait_for_files() {
  std::vector<pollfd> files(1 + sessions_.size() * ExecSession::file_count);
  files[0] = {.fd = wake_, .events = POLLIN, .revents = 0};
  auto next = Clock::time_point::max();
  std::size_t at = 1;
  for (const auto& [id, session] : sessions_) {
    session.fill(&files[at]);
    next = std::min(next, session.deadline());
    at += ExecSession::file_count;
  }
  if (!leaving_.empty()) next = std::min(next, Clock::now() + reap_pause);
  int pause = -1;
  if (next != Clock::time_point::max()) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(next - Clock::now()).count();
    pause = static_cast<int>(std::max<std::int64_t>(left, 0));
  }
  if (::poll(files.data(), files.size(), pause) <= 0) return;
  eventfd_t value = 0;
  if (files[0].revents != 0) ::eventfd_read(wake_, &value);
  at = 1;
  for (auto& [id, session] : sessions_) {
    session.on_ready(&files[at]);
    at += ExecSession::file_count;
  }
}

}  // namespace cluster::agentlib

#include "agentlib/health/task_prober.hpp"

#include <algorithm>

#include "agentlib/health/task_policy.hpp"
#include "api/model/job.hpp"
#include "base/random.hpp"
#include "base/task/check_label.hpp"
#include "base/task/framework_names.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {

namespace {

constexpr Duration check_read_wait = std::chrono::seconds(5);
constexpr Duration retry_pause =
    std::chrono::seconds(1);  // After this machine could not start one.
constexpr std::size_t last_words_max = 300;

TaskEntry entry_of(const TaskKey& task, const HealthCheck& check) {
  TaskEntry entry{.session = system_random(), .task = task, .is_check = true};
  const std::string port = std::to_string(check.port);
  switch (check.kind) {
    case CheckKind::command:
      entry.way = exec_check_command;
      entry.arguments = check.command;
      break;
    case CheckKind::tcp:
      entry.way = exec_tcp;
      entry.arguments = {port};
      if (is_of_listeners(check)) entry.arguments = {check.command.front(), listeners_argument};
      break;
    case CheckKind::http:
    case CheckKind::https:
      entry.way = check.kind == CheckKind::http ? exec_http : exec_https;
      entry.arguments = {port, check.path};
      break;
  }
  return entry;
}

// Returns the last line that is not empty.
std::string last_line(const std::string& text) {
  const std::size_t end = text.find_last_not_of(" \n\r\t");
  if (end == std::string::npos) return {};
  const std::size_t begin = text.rfind('\n', end);
  return text.substr(begin + 1, end - begin);
}

std::string problem_of_check(const wire::ExecOutput& end, const std::string& last_words) {
  if (!end.exit) return end.problem;
  if (end.exit == TaskExit{}) return {};
  const std::string how = end.exit->signal != 0
                              ? "it died of signal " + std::to_string(end.exit->signal)
                              : "exit code " + std::to_string(end.exit->code);
  const std::string line = last_line(last_words);
  return line.empty() ? how : how + ": " + line;
}

bool looks_at_listeners(const TaskEntry& entry) {
  return entry.way == exec_tcp && entry.arguments.back() == listeners_argument;
}

std::string problem_of_listeners(const wire::ExecOutput& end, const std::string& last_words) {
  if (end.exit == TaskExit{}) return {};
  if (end.exit == TaskExit{.code = exit_of_loopback_listener}) return last_line(last_words);
  return end.exit == TaskExit{.code = exit_of_missing_listener} ? listener_missing
                                                                : listeners_unknown;
}

// Returns the problem of a check that the machine could not run.
std::string problem_of_error(const TaskEntry& entry, const Error& why) {
  return looks_at_listeners(entry) ? listeners_unknown : why.context;
}

}  // namespace

TaskProber::TaskProber(runtime::Host& host, TaskCommands& commands, std::size_t running_max)
    : host_(host),
      commands_(commands),
      running_max_(running_max),
      retry_(host.make_alarm([this] { start_waiting(); })) {}

void TaskProber::begin_in(const std::string& container, const TaskKey& task, std::uint64_t number,
                          const HealthCheck& check, Done done) {
  const Key key{task, number};
  TaskEntry entry = entry_of(task, check);
  entry.container = container;
  // An empty command or port is refused by the spec's rules; this is for specs of other versions.
  if (entry.arguments.empty()) entry.arguments = {"false"};
  Check& added = checks_[key] = {.entry = std::move(entry), .done = std::move(done)};
  Project& project = project_of(task);
  if (has_room(project)) return start(key, added);
  project.waiting.push_back(key);
  tell_queue(key, true);
}

TaskProber::Project& TaskProber::project_of(const TaskKey& task) {
  return projects_[std::string(task.framework == jobs_framework()
                                   ? project_of_name(task.task.value())
                                   : project_of_framework(task.framework.value()))];
}

bool TaskProber::has_room(const Project& project) const {
  constexpr std::size_t shares = 16;
  return running_ < running_max_ || project.running < running_max_ / shares;
}

void TaskProber::start(const Key& key, Check& check) {
  check.is_running = true;
  running_ += 1;
  project_of(key.first).running += 1;
  commands_.start(
      check.entry,
      lifeline_.guard([this, key, session = check.entry.session](Result<wire::AdminBody> started) {
        const auto found = checks_.find(key);
        if (found == checks_.end() || found->second.entry.session != session) return;
        if (!started) return on_not_started(key, found->second, started.error());
        read(key);
      }));
}

void TaskProber::start_waiting() {
  std::erase_if(projects_, [](const auto& one) {
    return one.second.running == 0 && one.second.waiting.empty();
  });
  for (;;) {
    Project* next = nullptr;
    for (auto& [name, project] : projects_) {
      if (!project.waiting.empty() && (next == nullptr || project.running < next->running))
        next = &project;
    }
    if (next == nullptr || !has_room(*next)) return;
    const Key key = std::move(next->waiting.front());
    next->waiting.pop_front();
    const auto found = checks_.find(key);
    if (found == checks_.end() || found->second.is_running) continue;
    tell_queue(key, false);
    start(key, found->second);
  }
}

void TaskProber::on_not_started(const Key& key, Check& check, const Error& why) {
  if (why.code == Errc::invalid_argument) return finish(key, problem_of_error(check.entry, why));
  check.is_running = false;
  running_ -= 1;
  Project& project = project_of(key.first);
  project.running -= 1;
  project.waiting.push_front(key);
  tell_queue(key, true);
  retry_->set(host_.now() + retry_pause);
}

// The driver must not be called while it calls this object.
void TaskProber::tell_queue(const Key& key, bool waits) {
  if (!on_queue_) return;
  host_.post(lifeline_.guard([this, key, waits] { on_queue_(key.first, key.second, waits); }));
}

void TaskProber::read(const Key& key) {
  const Check& check = checks_.at(key);
  const std::uint64_t session = check.entry.session;
  const wire::ReadExec question{
      .session = session, .output = check.output, .error = check.error, .wait = check_read_wait};
  commands_.read(question, lifeline_.guard([this, key, session](Result<wire::AdminBody> body) {
    on_output(key, session, std::move(body));
  }));
}

void TaskProber::on_output(const Key& key, std::uint64_t session, Result<wire::AdminBody> body) {
  const auto found = checks_.find(key);
  if (found == checks_.end() || found->second.entry.session != session) return;
  if (!body) return finish(key, problem_of_error(found->second.entry, body.error()));
  const auto& output = body->get<wire::ExecOutput>();
  Check& check = found->second;
  check.output += output.output.size();
  check.error += output.error.size();
  for (const Bytes* part : {&output.output, &output.error}) {
    const ByteView text = part->view();
    check.last_words += text.substr(text.size() - std::min(text.size(), last_words_max));
  }
  if (check.last_words.size() > last_words_max) {
    check.last_words.erase(0, check.last_words.size() - last_words_max);
  }
  if (!output.ended) return read(key);
  finish(key, looks_at_listeners(check.entry) ? problem_of_listeners(output, check.last_words)
                                              : problem_of_check(output, check.last_words));
}

void TaskProber::finish(const Key& key, const std::string& problem) {
  const auto check = checks_.extract(key);
  close(check.mapped());
  start_waiting();
  check.mapped().done(problem);
}

void TaskProber::close(const Check& check) {
  if (!check.is_running) return;
  running_ -= 1;
  project_of(check.entry.task).running -= 1;
  commands_.close(check.entry.session);
}

void TaskProber::abandon(const TaskKey& task, std::uint64_t number) {
  const auto check = checks_.extract(Key{task, number});
  if (!check) return;
  close(check.mapped());
  start_waiting();
}

void TaskProber::abandon_all() {
  for (const auto& [key, check] : checks_) close(check);
  checks_.clear();
  projects_.clear();
}

}  // namespace cluster::agentlib

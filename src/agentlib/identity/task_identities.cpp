#include "agentlib/identity/task_identities.hpp"

#include <sys/stat.h>

#include <filesystem>
#include <utility>

#include "agentlib/identity/identity_mount.hpp"
#include "api/model/job.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/task_identity.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration identity_tick = std::chrono::milliseconds(500);
constexpr Duration early_token_time = std::chrono::seconds(10);

// The task may have any user, so the file gets its mode before its name, whatever the umask is.
Result<void> publish_identity_file(const std::string& directory, const std::string& name,
                                   const std::string& text) {
  const std::string draft = directory + "/.next";
  const std::string path = directory + "/" + name;
  int code = write_file(directory, ".next", text, {});
  if (code == 0 &&
      (::chmod(draft.c_str(), 0644) != 0 || ::rename(draft.c_str(), path.c_str()) != 0))
    code = errno;
  return code == 0 ? Result<void>() : system_error("write " + path, code);
}

}  // namespace

TaskIdentities::TaskIdentities(runtime::Host& host, const std::string& agent_directory,
                               const AgentCore& core, const KnownMasters& masters)
    : host_(host),
      directory_(identities_directory(agent_directory)),
      core_(core),
      masters_(masters),
      alarm_(host.make_alarm([this] { on_tick(); })) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory_, error), last; !error && at != last;
       at.increment(error)) {
    entries_[TaskId(at->path().filename().string())].token =
        read_file((at->path() / identity_token_file).string()).value_or("");
  }
  on_tick();
}

void TaskIdentities::on_token(const wire::TaskToken& given) {
  if (!is_safe(TaskKey{jobs_framework(), given.task})) return;
  if (entries_.empty()) alarm_->set(host_.now() + identity_tick);
  Entry& entry = entries_[given.task];
  entry.token = given.token;
  entry.kept_until = host_.now() + early_token_time;
  update(given.task, entry, shared_files());
}

void TaskIdentities::on_tick() {
  std::erase_if(entries_, [&](const auto& one) {
    const auto& [task, entry] = one;
    if (entry.kept_until > host_.now() ||
        core_.tasks().find(TaskKey{jobs_framework(), task}) != nullptr)
      return false;
    if (docker_) docker_->close(directory_ + "/" + task.value());
    std::error_code ignored;
    std::filesystem::remove_all(directory_ + "/" + task.value(), ignored);
    return true;
  });
  if (entries_.empty()) return;
  const Files shared = shared_files();
  for (auto& [task, entry] : entries_) update(task, entry, shared);
  alarm_->set(host_.now() + identity_tick);
}

// Tasks cannot reach the machine's loopback addresses, and send no token in plain text.
TaskIdentities::Files TaskIdentities::shared_files() const {
  Files files;
  std::string& list = files[identity_masters_file];
  const auto source = host_.transport().certificate_source();
  if (!source) return files;
  if (const auto current = source->certificates(); current && *current)
    files[identity_ca_file] = (*current)->authorities;
  for (const Endpoint& master : masters_.all()) {
    if (!is_loopback(master)) list.append(list.empty() ? "" : ",").append(to_string(master));
  }
  return files;
}

void TaskIdentities::update(const TaskId& task, Entry& entry, Files files) {
  files[identity_token_file] = entry.token;
  const auto written = write(directory_ + "/" + task.value(), entry, files);
  if (!written && !entry.has_failed)
    host_.logger().with_part("agent").warning("cannot update a task's identity", "task", task,
                                              "why", written.error().context);
  entry.has_failed = !written;
}

Result<void> TaskIdentities::write(const std::string& path, Entry& entry, const Files& files) {
  if (entry.written.empty()) {
    ::mkdir(directory_.c_str(), 0700);
    ::mkdir(path.c_str(), 0755);
    if (::chmod(directory_.c_str(), 0700) != 0 || ::chmod(path.c_str(), 0755) != 0)
      return system_error("create " + path, errno);
  }
  if (!entry.socket && files.at(identity_masters_file).empty()) {
    const std::string socket = path + "/" + identity_socket_file;
    const auto listener = host_.transport().listen(unix_endpoint(socket));
    if (!listener) return listener.error();
    ::chmod(socket.c_str(), 0666);
    entry.socket = std::make_unique<TaskSocket>(host_, *listener, masters_);
  }
  for (const auto& [name, text] : files) {
    if (entry.written.contains(name) && entry.written.at(name) == text) continue;
    if (auto done = publish_identity_file(path, name, text); !done) return done;
    entry.written[name] = text;
  }
  if (!docker_) docker_ = std::make_unique<DockerSockets>(host_, masters_);
  return docker_->serve(path, entry.token);
}

}  // namespace cluster::agentlib

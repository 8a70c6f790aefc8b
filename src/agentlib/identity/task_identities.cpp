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

Result<void> publish_identity(const std::string& all, const std::string& path,
                              const std::map<std::string, std::string>& files) {
  ::mkdir(all.c_str(), 0700);
  ::mkdir(path.c_str(), 0755);
  if (::chmod(all.c_str(), 0700) != 0 || ::chmod(path.c_str(), 0755) != 0)
    return system_error("create " + path, errno);
  for (const auto& [name, text] : files) {
    if (auto done = publish_identity_file(path, name, text); !done) return done;
  }
  return {};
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
  for (auto at = entries_.begin(); at != entries_.end();) {
    auto& [task, entry] = *at;
    const bool is_used = entry.kept_until > host_.now() || entry.open_writes > 0 ||
                         core_.tasks().find(TaskKey{jobs_framework(), task}) != nullptr;
    if (!is_used) remove(task, std::move(entry.socket));
    at = is_used ? std::next(at) : entries_.erase(at);
  }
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
  if (files == entry.written) return;
  Files changed = files;
  std::erase_if(changed, [&](const auto& file) {
    return entry.written.contains(file.first) && entry.written.at(file.first) == file.second;
  });
  entry.written = std::move(files);
  entry.open_writes += 1;
  host_.post_disk(
      [&host = host_, all = directory_, task, changed = std::move(changed),
       done = lifeline_.guard([this, task](const Result<void>& how) { on_written(task, how); })] {
        host.post([pass = done, how = publish_identity(all, all + "/" + task.value(),
                                                       changed)]() mutable { pass(how); });
      });
}

// Only the node thread can make a socket. It does that when the disk has just worked.
void TaskIdentities::on_written(const TaskId& task, const Result<void>& written) {
  Entry& entry = entries_.at(task);
  entry.open_writes -= 1;
  const auto done = written ? serve(directory_ + "/" + task.value(), entry) : written;
  if (!done && !entry.has_failed)
    host_.logger().with_part("agent").warning("cannot update a task's identity", "task", task,
                                              "why", done.error().context);
  entry.has_failed = !done;
  if (!done) entry.written.clear();
}

Result<void> TaskIdentities::serve(const std::string& path, Entry& entry) {
  if (!entry.socket && shared_files().at(identity_masters_file).empty()) {
    const std::string socket = path + "/" + identity_socket_file;
    const auto listener = host_.transport().listen(unix_endpoint(socket));
    if (!listener) return listener.error();
    ::chmod(socket.c_str(), 0666);
    entry.socket = std::make_unique<TaskSocket>(host_, *listener, masters_);
  }
  if (!docker_) docker_ = std::make_unique<DockerSockets>(host_, masters_);
  return docker_->serve(path, entry.token);
}

void TaskIdentities::remove(const TaskId& task, std::unique_ptr<TaskSocket> socket) {
  const std::string path = directory_ + "/" + task.value();
  closing_.push_back(std::move(socket));
  host_.post_disk([&host = host_, path, done = lifeline_.guard([this, path] {
    if (docker_) docker_->close(path);
    closing_.pop_front();
  })] {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
    host.post(done);
  });
}

}  // namespace cluster::agentlib

#include "base/files/subprocess.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/files/connect_filter.hpp"
#include "base/files/spawn.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t errors_length_max = 1000;

}  // namespace

std::map<std::string, std::string> tool_environment() {
  std::map<std::string, std::string> environment;
  for (const char* name :
       {"PATH", "LANG", "http_proxy", "https_proxy", "no_proxy", "all_proxy", "HTTP_PROXY",
        "HTTPS_PROXY", "NO_PROXY", "ALL_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"}) {
    if (const char* value = std::getenv(name)) environment[name] = value;
  }
  if (environment["PATH"].empty()) environment["PATH"] = "/usr/local/bin:/usr/bin:/bin";
  return environment;
}

std::string find_program(const std::string& program) {
  const std::string path = tool_environment()["PATH"] + ":/usr/sbin:/sbin";
  for (const std::string_view directory : split(path, ":")) {
    std::string candidate = std::string(directory) + "/" + program;
    if (::access(candidate.c_str(), X_OK) == 0) return candidate;
  }
  return {};
}

Result<std::unique_ptr<Subprocess>> Subprocess::start(const SubprocessOptions& options) {
  const std::string& program = options.arguments.front();
  int pipe[2];
  if (::pipe2(pipe, O_CLOEXEC) != 0) return system_error("make a pipe", errno);
  OwnedFile output(pipe[0]);
  OwnedFile output_end(pipe[1]);
  OwnedFile errors(::memfd_create("errors", MFD_CLOEXEC));
  if (!errors) return system_error("start " + program, errno);

  auto variables = tool_environment();
  for (const auto& [name, value] : options.environment) variables[name] = value;
  std::vector<std::string> environment;
  for (const auto& [name, value] : variables) environment.push_back(name + "=" + value);
  Spawn child{.arguments = options.arguments,
              .searches_path = true,
              .environment = std::move(environment),
              .files = {options.input < 0 ? Spawn::null_input : options.input, output_end.get(),
                        errors.get()},
              .closes_other_files = true,
              .signals = Spawn::Signals::reset,
              .has_own_group = true};
  if (options.socket >= 0) child.files.push_back(options.socket);

  pid_t pid = 0;
  int code = 0;
  const auto spawn = [&] {
    pid = child.start();
    if (pid < 0) code = errno;
    return std::max(pid, 0);
  };
  std::jthread filter;
  if (options.blocked_ranges.empty()) {
    spawn();
  } else {
    filter = spawn_with_connect_filter(options.blocked_ranges, spawn);
  }
  if (code == ENOENT) {
    return Error{Errc::unsupported, program + " is not installed on the agent's machine"};
  }
  if (code != 0) return system_error("start " + program, code);
  std::unique_ptr<Subprocess> process(
      new Subprocess(program, pid, std::move(output), std::move(errors)));
  process->connect_filter_ = std::move(filter);
  return process;
}

Subprocess::~Subprocess() {
  kill();
  reap();
}

void Subprocess::kill() {
  std::lock_guard lock(mutex_);
  if (pid_ > 0) ::kill(-pid_, SIGKILL);
}

int Subprocess::reap() {
  pid_t pid = 0;
  {
    std::lock_guard lock(mutex_);
    pid = pid_;
  }
  if (pid == 0) return -1;
  siginfo_t info{};
  int waited = 0;
  do {
    waited = ::waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOWAIT);
  } while (waited != 0 && errno == EINTR);
  std::lock_guard lock(mutex_);
  // Kills what it left in its group. Until it is reaped, nobody else has its number.
  if (waited == 0) ::kill(-pid, SIGKILL);
  const int status = reap_child(pid).value_or(-1);
  pid_ = 0;
  return status;
}

Result<void> Subprocess::finish() {
  return finish([](std::string_view) { return false; });
}

Result<void> Subprocess::finish(bool (*is_remark)(std::string_view line)) {
  const int status = reap();
  std::string errors;
  for (const std::string& line : split<std::string>(last_errors(), "\n")) {
    if (!is_remark(line)) errors += (errors.empty() ? "" : "\n") + line;
  }
  if (status == 0 || (status < 0 && errors.empty())) return {};
  if (errors.empty() && WIFSIGNALED(status)) {
    errors = "it was killed by signal " + std::to_string(WTERMSIG(status));
  } else if (errors.empty()) {
    errors = "it exited with code " + std::to_string(WEXITSTATUS(status));
  }
  // Some programs begin their errors with their name.
  return Error{Errc::failed, errors.starts_with(name_ + ":") ? errors : name_ + ": " + errors};
}

std::string Subprocess::last_errors() const {
  const off_t size = ::lseek(errors_.get(), 0, SEEK_END);
  std::string text(errors_length_max, '\0');
  const off_t from = std::max<off_t>(0, size - static_cast<off_t>(text.size()));
  const ssize_t count = ::pread(errors_.get(), text.data(), text.size(), from);
  text.resize(count < 0 ? 0 : static_cast<std::size_t>(count));
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.pop_back();
  return text;
}

}  // namespace cluster::agentlib

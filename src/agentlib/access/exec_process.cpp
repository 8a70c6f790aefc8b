#include "agentlib/access/exec_process.hpp"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/access/input_socket.hpp"

namespace cluster::agentlib {

namespace {

constexpr int pipe_size = 1 << 20;

// The two ends of a pipe or socket. The supervisor's end is above the descriptors 0 to 3, so that
// it can be copied to any of them.
struct Ends {
  int ours = -1;
  int theirs = -1;

  bool make_pipe(bool we_write) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return false;
    ::fcntl(ends[0], F_SETPIPE_SZ, pipe_size);  // An ordinary user may have reached a limit.
    return take(ends[we_write ? 1 : 0], ends[we_write ? 0 : 1]);
  }
  bool make_input(int file) {
    return file < 0 ? make_pipe(true) : take(-1, ::fcntl(file, F_DUPFD_CLOEXEC, 0));
  }
  bool make_socket() {
    int ends[2];
    return ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0 &&
           take(ends[0], ends[1]);
  }
  bool make_nothing() {
    const int file = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    return file >= 0 && take(-1, file);
  }
  bool take(int our_end, int their_end) {
    ours = our_end;
    theirs = ::fcntl(their_end, F_DUPFD_CLOEXEC, exec_link_file + 1);
    ::close(their_end);
    if (ours >= 0) ::fcntl(ours, F_SETFL, ::fcntl(ours, F_GETFL) | O_NONBLOCK);
    return theirs >= 0;
  }
  void close_all() {
    for (const int end : {ours, theirs}) {
      if (end >= 0) ::close(end);
    }
  }
};

int spawn(const std::string& supervisor, std::vector<std::string>& texts, const Ends (&files)[4],
          pid_t& pid) {
  std::vector<char*> arguments;
  for (std::string& text : texts) arguments.push_back(text.data());
  arguments.push_back(nullptr);
  char* environment[] = {nullptr};
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  for (int file = 0; file <= exec_link_file; ++file) {
    ::posix_spawn_file_actions_adddup2(&actions, files[file].theirs, file);
  }
  ::posix_spawn_file_actions_addclosefrom_np(&actions, exec_link_file + 1);
  const int error =
      ::posix_spawn(&pid, supervisor.c_str(), &actions, nullptr, arguments.data(), environment);
  ::posix_spawn_file_actions_destroy(&actions);
  return error;
}

}  // namespace

Result<ExecProcess> start_exec(const std::string& supervisor, const std::string& run_directory,
                               const TaskEntry& entry) {
  std::vector<std::string> arguments = {supervisor,
                                        "exec",
                                        run_directory,
                                        entry.way,
                                        std::to_string(entry.size.rows),
                                        std::to_string(entry.size.columns),
                                        std::to_string(entry.variables.size())};
  for (const auto* list : {&entry.variables, &entry.arguments}) {
    arguments.insert(arguments.end(), list->begin(), list->end());
  }
  for (const std::string& text : arguments) {
    if (text.find('\0') == std::string::npos) continue;
    return Error{Errc::invalid_argument, "the command holds a NUL byte"};
  }
  const bool has_terminal = entry.way.starts_with(exec_terminal);
  Ends files[4];
  const bool is_ready = has_terminal
                            ? files[0].make_nothing() && files[1].make_nothing() &&
                                  files[2].make_nothing() && files[3].make_socket()
                            : files[0].make_input(entry.input_file) && files[1].make_pipe(false) &&
                                  files[2].make_pipe(false) && files[3].make_socket();
  ExecProcess process;
  const int error = is_ready ? spawn(supervisor, arguments, files, process.supervisor) : errno;
  if (error != 0) {
    for (Ends& ends : files) ends.close_all();
    return Error{error == E2BIG ? Errc::invalid_argument : Errc::failed,
                 "cannot start " + supervisor + ": " + std::strerror(error)};
  }
  for (const Ends& ends : files) ::close(ends.theirs);
  process.input = files[0].ours;
  process.output = files[1].ours;
  process.error = files[2].ours;
  process.link = files[3].ours;
  return process;
}

Result<ExecProcess> connect_input(const std::string& run_directory, wire::WindowSize size) {
  const int link = connect_to_input(run_directory);
  const InputRequest request{.rows = size.rows, .columns = size.columns};
  if (link >= 0 && ::send(link, &request, sizeof request, MSG_NOSIGNAL) > 0) {
    return ExecProcess{.link = link};
  }
  const int error = errno;
  if (link >= 0) ::close(link);
  const bool is_missing = error == ENOENT || error == ECONNREFUSED || error == EAGAIN ||
                          error == EPIPE || error == ECONNRESET;
  return Error{is_missing ? Errc::not_found : Errc::failed,
               is_missing ? "the task does not wait for its input"
                          : std::string("cannot connect to its input: ") + std::strerror(error)};
}

}  // namespace cluster::agentlib
